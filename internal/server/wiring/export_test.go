package wiring

// OpenKeys is openKeys, for the external tests.
var OpenKeys = openKeys
