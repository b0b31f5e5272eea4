package oracle

// The properties that a run checks. impl/fullsim/README.md defines them.
const (
	propertyLinearizable = "Linearizable"
	propertyExactlyOnce  = "ExactlyOnce"
	propertyNoEffect     = "NoEffect"
	propertyStaleness    = "Staleness"
	propertySessions     = "Sessions"
	propertyRejects      = "Rejects"
	propertyResponses    = "Answers"
	propertyProgress     = "Progress"
	propertySameState    = "SameState"
	propertyDiskFirst    = "DiskFirst"
	propertyDurability   = "Durability"
	propertyUniqueIDs    = "UniqueIDs"
	propertyVersions     = "Versions"
	propertyBackups      = "Backups"
	propertySalvage      = "Salvage"
	propertyDivergence   = "Divergence"
	propertyMembers      = "Members"
	propertyIdentity     = "Identity"
	propertyAddresses    = "Addresses"
	propertyLeadership   = "Leadership"
	propertyStatus       = "Status"
	propertyBounded      = "Bounded"
	propertyMemory       = "Memory"
	propertyQuiescence   = "Quiescence"
	propertyShutdown     = "Shutdown"
	propertyEnded        = "Ended"
	propertyPanic        = "Panic"
	propertyFrames       = "Frames"
	propertyMachine      = "Machine"
	propertyContract     = "Contract"
	propertyRefusals     = "Refusals"
	propertyCatchUp      = "CatchUp"
	propertyChosen       = "Chosen"
	propertyQuiet        = "Quiet"
	propertyWarnings     = "Warnings"
	propertyFiles        = "Files"
)

// stateless lists the properties that hold even after a wrong state has spread.
var stateless = []string{propertyChosen, propertyDiskFirst, propertyDurability, propertyPanic, propertyFrames,
	propertyContract, propertyShutdown, propertyIdentity}
