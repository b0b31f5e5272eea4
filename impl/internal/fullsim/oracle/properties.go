package oracle

// Each guarantee of a member is checked by one or more properties, which checkedBy in
// impl/fullsim/guarantees_test.go names. A new property is a type in this package. List it here, in
// oracle.go and in impl/fullsim/README.md.
//
// Then show that it can fail. Save a mutant that breaks it as
// impl/fullsim/testdata/mutants/ID.diff, and name only the new property in its header killed-by.
// Without -full, the test runs just a fixed sample of the mutants:
//
//	go test ./impl/fullsim -run Mutants/ID -args -full

// The properties that a run checks. impl/fullsim/README.md defines them. CatchUp, Load and NoHarm
// have only clauses.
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
	propertyPriority     = "Priority"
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
	propertyChosen       = "Chosen"
	propertyQuiet        = "Quiet"
	propertyWarnings     = "Warnings"
	propertyFiles        = "Files"
	propertyStores       = "Stores"
)

// The clauses of properties that have excuses: see checker.enforced.
const (
	clauseClientCall      = "Progress/client-call"   // a client's call ends in time
	clauseAdminCall       = "Progress/admin-call"    // an administrative call ends in time
	clauseNoTimer         = "Quiet/no-timer"         // a call waits for no timer
	clauseRetention       = "CatchUp/retention"      // a short absence needs no snapshot
	clauseOneSnapshot     = "CatchUp/one-snapshot"   // a long one needs only one
	clauseLinkSpeed       = "CatchUp/link-speed"     // which takes the time and the bytes that its size needs
	clauseResponse        = "CatchUp/response"       // missed decisions are limited by their bytes alone
	clauseNoCopies        = "Frames/no-copies"       // nothing is sent again while it is on the link
	clauseInterval        = "Files/interval"         // a checkpoint waits for CheckpointBytes
	clausePeerQueues      = "Bounded/peer-queues"    // what peers send does not pile up
	clauseCheckpoint      = "SameState/checkpoint"   // a checkpoint has the state of its slot
	clauseLocalRead       = "Staleness/local-read"   // a fresh member reads locally
	clauseStoredRemoval   = "Members/stored-removal" // a reported removal is stored
	clauseSafeRemoval     = "Members/safe-removal"   // a removal leaves a quorum
	clauseLeaderRemoval   = "Members/leader-removal" // a leader hands over before its removal
	clauseTransfer        = "Status/transfer"        // the status shows a leadership transfer
	clauseTolerance       = "Status/tolerance"       // the failures that the status tolerates leave a majority
	clauseHighest         = "Versions/highest"       // Upgrade activates the highest common version
	clauseDocumented      = "Rejects/documented"     // an invalid call gets the documented error
	clauseCause           = "Refusals/cause"         // an error has its cause
	clauseSalvageSucceeds = "Salvage/succeeds"       // an intact copy is enough
	clauseSalvageComplete = "Salvage/complete"       // nothing in an intact copy is left out

	clauseNoElection   = "Load/no-election"   // a load causes no election
	clauseNoDetour     = "Load/no-detour"     // commands go straight to the leader
	clauseOneSlot      = "Load/one-slot"      // a batch is chosen once
	clauseBytes        = "Load/bytes"         // the links carry little more than they must
	clauseGoodput      = "Load/goodput"       // most of the capacity goes to calls that succeed
	clauseNoStarvation = "Load/no-starvation" // each member serves some of its callers
	clausePatient      = "Load/patient"       // a caller without a deadline is served
	clauseRecovery     = "Load/recovery"      // an overload does not outlast its cause
	clauseReady        = "Load/ready"         // a member that serves its calls is ready

	clauseNoFailure = "NoHarm/no-failure" // users that could be served in order are served
	clauseLatency   = "NoHarm/latency"    // a light load is not delayed
)

// stateless lists the properties that hold even after a wrong state has spread.
var stateless = []string{propertyChosen, propertyDiskFirst, propertyDurability, propertyPanic, propertyFrames,
	propertyContract, propertyShutdown, propertyIdentity}
