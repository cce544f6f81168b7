package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"millrace/internal/system/osfile"
	"millrace/internal/system/textfile"
)

// The environment variables that select the current profile, and the file of all profiles.
const (
	ProfileVariable      = "MILLRACE_PROFILE"
	ProfilesFileVariable = "MILLRACE_PROFILES_FILE"
)

// Profile is a name for --brokers, --client-config and --registry. It holds no secrets: those stay in the client config.
type Profile struct {
	Name         string   `json:"name"`
	Brokers      []string `json:"brokers,omitempty"`
	ClientConfig string   `json:"clientConfig,omitempty"`
	Registry     string   `json:"registry,omitempty"`
}

// Profiles is the content of the profiles file.
type Profiles struct {
	// Current is the profile for commands that are given no connection settings. It may be empty.
	Current string    `json:"current"`
	All     []Profile `json:"profiles"`
}

// profilesFile returns the path of the profiles file, or "" for a user without a configuration directory.
func profilesFile() string {
	if name := os.Getenv(ProfilesFileVariable); name != "" {
		return name
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "millrace", "profiles.json")
}

// LoadProfiles reads the profiles file. A missing one has no profiles.
func LoadProfiles() (*Profiles, error) {
	p, name := &Profiles{All: []Profile{}}, profilesFile()
	// A service user often inherits the home directory of another user, and must work without it.
	if name == "" || !Exists(name) {
		return p, nil
	}
	text, err := textfile.ReadFile(name)
	if err == nil {
		if err = json.Unmarshal(text, p); err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
	}
	if err != nil {
		return nil, &Failure{Exit: ExitUsage, Message: "reading the profiles: " + err.Error(), Hint: "correct or delete the file"}
	}
	return p, nil
}

// Save replaces the profiles file atomically.
func (p *Profiles) Save() error {
	name := profilesFile()
	if name == "" {
		return &Failure{Exit: ExitFailed, Message: "this user has no configuration directory", Hint: "name a file for the profiles in " + ProfilesFileVariable}
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	text, err := json.MarshalIndent(p, "", "  ")
	if err == nil {
		err = os.MkdirAll(filepath.Dir(name), 0o700)
	}
	if err != nil {
		return fmt.Errorf("saving the profiles: %w", err)
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".profiles-")
	if err != nil {
		return fmt.Errorf("saving the profiles: %w", err)
	}
	_, err = f.Write(append(text, '\n'))
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err == nil {
		err = osfile.Rename(f.Name(), name)
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("saving the profiles: %w", err)
	}
	return nil
}

// Index returns the position of a profile, or an error if there is none of that name.
func (p *Profiles) Index(name string) (int, error) {
	i := slices.IndexFunc(p.All, func(one Profile) bool { return one.Name == name })
	if i < 0 {
		return i, &Failure{Exit: ExitNotFound, Message: fmt.Sprintf("profile %q does not exist", name), Hint: "see `millrace profile list`"}
	}
	return i, nil
}

// useProfile takes the settings of the named profile or, without a name, of the current one if there is one.
func (c *Connection) useProfile(name string) error {
	p, err := LoadProfiles()
	if err != nil {
		return err
	}
	if name = cmp.Or(name, p.Current); name == "" {
		return nil
	}
	i, err := p.Index(name)
	if err != nil {
		return err
	}
	c.profile, c.Brokers, c.ConfigFile = name, p.All[i].Brokers, p.All[i].ClientConfig
	c.profileRegistry = p.All[i].Registry
	return nil
}

// ApplyProfileFlag applies --profile. It takes precedence over the environment, and the other flags over it.
func (s *Session) ApplyProfileFlag(c *cobra.Command) error {
	f := c.Flags()
	if f.Lookup("client-config") == nil || !f.Changed("profile") {
		return nil
	}
	name, given := f.Lookup("profile").Value.String(), s.Connection
	if name == "" { // an unset shell variable must not select the current profile
		return Usage(c, errors.New("--profile needs a name"))
	}
	if err := s.useProfile(name); err != nil {
		return err
	}
	if f.Changed("brokers") {
		s.Brokers = given.Brokers
	}
	if f.Changed("client-config") {
		s.ConfigFile = given.ConfigFile
	}
	if !f.Changed("registry") {
		s.Registry = ""
	}
	return nil
}
