package version

// Rules is the latest release that has changed what the moves of a scenario do. Links of the
// playground carry this number, which checker/playground/web/link.js repeats.
const Rules = 15
