package endpoint

// The console's first page, and the paths of its authentication. The server gives them to browsers and to the identity
// provider, and cannot import the console, which is a driver.
const (
	ConsolePath  = "/ui/"
	LoginPath    = ConsolePath + "login"
	LogoutPath   = ConsolePath + "logout"
	CallbackPath = ConsolePath + "sso/callback"
)
