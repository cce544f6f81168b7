package release

// Version is the release that this tree will become. It is defined nowhere else.
const Version = "0.9.0"
