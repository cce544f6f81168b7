package mirror

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/node/quota"
)

// settingsPrefix, followed by a mirror's name, is the document with a copiedSetting for each key.
const settingsPrefix = "mirror-settings/"

// settingsProblem begins the problem of a round that has failed to copy settings.
const settingsProblem = "users, quotas and group configs: "

// copiedSetting records that the source owns a setting, for as long as it has this digest here.
type copiedSetting struct {
	Digest string
	Since  int64
}

func copiedSettings(image *catalog.Image, mirror string) (all map[string]copiedSetting, version uint64) {
	all = map[string]copiedSetting{}
	version = image.Document(settingsPrefix+mirror, &all)
	return all, version
}

// setting is a user, a quota, a namespace or a group's config. The zero value stands for none.
type setting struct {
	set, remove catalog.Command
	// principal is set for a user.
	principal string
	// value is that of a group's config. since is the feature level that the setting needs.
	value string
	since level.Level
}

func (s setting) digest() string {
	if s.set == nil {
		return ""
	}
	sum := sha256.Sum256(catalog.Encode(s.set, level.Seven))
	return fmt.Sprintf("%x", sum[:12])
}

// settingsOf returns the settings of an image that a mirror selects, by keys that are fit for messages.
func settingsOf(image *catalog.Image, l *Link) map[string]setting {
	all, principal, groups := map[string]setting{}, l.principalMapper(), l.groupFilter()
	user := func(name string) (string, bool) {
		name, selected := principal("User:" + name)
		return strings.TrimPrefix(name, "User:"), selected
	}
	for _, u := range image.Users.All {
		if name, selected := user(u.Name); selected {
			remove := catalog.SetUser{Name: name}
			for _, c := range u.Credentials {
				remove.Remove = append(remove.Remove, c.Mechanism)
			}
			all[fmt.Sprintf("user %q", name)] = setting{set: catalog.SetUser{Name: name, Set: u.Credentials}, remove: remove, principal: "User:" + name}
		}
	}
	for entity, e := range image.Quotas.All {
		selected := true
		if entity.User.Scope == quota.Named {
			entity.User.Name, selected = user(entity.User.Name)
		}
		for i := 0; selected && i < len(e.Values); i++ {
			v := e.Values[i]
			all[fmt.Sprintf("quota %s of %q", v.Key, entity)] = setting{
				set:    catalog.SetQuotas{Changes: []catalog.QuotaChange{{Entity: entity, Key: v.Key, Rate: v.Rate}}},
				remove: catalog.SetQuotas{Changes: []catalog.QuotaChange{{Entity: entity, Key: v.Key, Remove: true}}},
			}
		}
	}
	for _, n := range image.Namespaces.All {
		all[fmt.Sprintf("namespace %q", n.Prefix)] = setting{
			set: catalog.SetNamespace{Namespace: *n}, remove: catalog.DeleteNamespace{Prefix: n.Prefix},
		}
	}
	for _, r := range image.Resources.All {
		for i := 0; r.Type == catalog.ResourceGroup && groups(r.Name) && i < len(r.Configs); i++ {
			all[groupSettingKey(r.Name, r.Configs[i].Name)] = groupSetting(r.Name, r.Configs[i])
		}
	}
	return all
}

func groupSetting(id string, c catalog.Config) setting {
	change := func(c catalog.ConfigChange) catalog.Command {
		return catalog.SetConfigs{Type: catalog.ResourceGroup, Name: id, Changes: []catalog.ConfigChange{c}}
	}
	return setting{
		set:    change(catalog.ConfigChange{Name: c.Name, Value: c.Value}),
		remove: change(catalog.ConfigChange{Name: c.Name, Op: catalog.ConfigDelete}),
		value:  c.Value,
		since:  config.Since(c.Name),
	}
}

const groupSettingForm = "config %s of group %q"

func groupSettingKey(id, name string) string { return fmt.Sprintf(groupSettingForm, name, id) }

// parseGroupSettingKey is the inverse of groupSettingKey. ok is false for any other key.
func parseGroupSettingKey(key string) (id, name string, ok bool) {
	_, err := fmt.Sscanf(key, groupSettingForm, &name, &id)
	return id, name, err == nil
}

// serveSettings includes the users' stored credentials. They permit guessing passwords offline, so it needs ALL, and
// audits each response that has them.
func (s *Service) serveSettings(c *core.Request, q *adminapi.MirrorSettingsRequest) (*adminapi.MirrorSettings, error) {
	for _, to := range []access.Operation{access.Alter, access.All} { // an ACL that denies ALTER does not apply to ALL
		if err := c.Authorize(core.OnCluster(to)).Err(); err != nil {
			return nil, err
		}
	}
	defer c.EndWait(c.BeginWait())
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	part := catalog.Image{
		Features: image.Features, Users: image.Users, Quotas: image.Quotas, Namespaces: image.Namespaces,
	}
	for key, r := range image.Resources.All {
		if r.Type == catalog.ResourceGroup {
			part.Resources = part.Resources.Set(key, r)
		}
	}
	records := part.PortableRecords()
	text, err := json.Marshal(records)
	if err != nil {
		return nil, err
	}
	r := &adminapi.MirrorSettings{Digest: fmt.Sprintf("%x", sha256.Sum256(text))}
	if r.Digest != q.Known {
		c.AuditChange(core.OnCluster(access.All), fmt.Sprintf("mirror settings: export the SCRAM credentials of %d users", image.Users.Len()))
		r.Records = records
	}
	return r, nil
}

// exportedSettings returns all settings of a Millrace source that is mirrored as a whole, or nil.
func (s *syncer) exportedSettings() (*catalog.Image, error) {
	if !s.millrace || s.link.Topics != "" {
		return nil, nil
	}
	r, err := adminapi.CallMirrorSettings.Invoke(s.client.SendAdmin, &adminapi.MirrorSettingsRequest{Known: s.settings.Digest})
	if source.Unavailable(err) {
		s.notef("users, quotas, namespaces and the configs of consumer groups are not copied: " +
			"that needs ALL on the source cluster")
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if r.Digest != s.settings.Digest {
		s.settings = *r
	}
	s.copiesSettings = true
	return catalog.Restore(s.settings.Records, level.Newest)
}

// copySettings follows the configs of the mirrored share groups, and the exportedSettings. One that was made or
// changed here stays, and so does one that a failover has taken over.
func (s *syncer) copySettings(image *catalog.Image, at *source.Cluster) error {
	s.previewed = nil
	if s.link.options().SkipSettings {
		return nil
	}
	exported, err := s.exportedSettings()
	if err != nil {
		return err
	}
	there := map[string]setting{}
	if exported != nil {
		there = settingsOf(exported, s.link)
	}
	s.addGroupSettings(there, exported)
	grants, unread := s.readGrants(at, there)
	if unread == nil && s.broker.Rules == nil {
		s.dropIgnored(image, there, grants)
	}
	copied, _ := copiedSettings(image, s.link.Name)
	keys := slices.Concat(slices.Sorted(maps.Keys(there)), slices.Sorted(maps.Keys(copied)))
	slices.Sort(keys)
	keys = slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		_, name, _ := parseGroupSettingKey(key)
		return !s.knowsSetting(key, exported != nil) || (unread != nil && needsGrant(name))
	})
	if len(keys) == 0 {
		return unread
	}
	commands, err := s.settingCommands(image, at, keys, there, grants)
	if err != nil {
		return err
	}
	if s.dryRun {
		s.previewed, _ = catalog.Apply(image, image.Index+1, catalog.Atomic{Commands: commands})
	}
	return cmp.Or(s.change(commands...), unread)
}

// settledImage returns the metadata after the last copySettings, also if that was a dry run.
func (s *syncer) settledImage() *catalog.Image { return cmp.Or(s.previewed, s.broker.Store.Catalog()) }

// settingCommands returns the change after which the settings of some keys follow the source's.
func (s *syncer) settingCommands(
	image *catalog.Image, at *source.Cluster, keys []string, there map[string]setting, grants map[string]*groupGrants,
) (commands []catalog.Command, err error) {
	here, taken := settingsOf(image, &Link{}), s.link.takeover(image).Settings
	copied, version := copiedSettings(image, s.link.Name)
	privileged, trusted := s.localPrincipals(image), true
	if slices.ContainsFunc(keys, func(key string) bool {
		ours := here[key].digest()
		return ours != "" && ours == copied[key].Digest && ours != there[key].digest() && taken[key] == 0
	}) {
		if trusted, err = s.sourceIntact(at); err != nil {
			return nil, err
		}
	}
	for _, key := range keys {
		ours, theirs := here[key], there[key]
		state := settingState{
			here: ours.digest(), there: theirs.digest(), copied: copied[key].Digest,
			takenOver: taken[key] > 0, sourceIntact: trusted, privileged: privileged[theirs.principal],
			tooNew: theirs.since > image.Level(),
		}
		action := state.decide()
		switch action {
		case settingOwnedHere:
			s.notef("%s differs from the source's, and is owned here", key)
		case settingKept:
			s.notef("%s is kept: %s", key, lostDataText)
		case settingPrivileged:
			s.notef("%s is not copied: ACLs that are owned here grant access to that name", key)
		case settingTooNew:
			s.notef("%s is not copied: it needs feature level %d", key, theirs.since)
		case settingCopied:
			s.previewSetting(key, state)
			commands = append(commands, ours.remove, theirs.set)
			copied[key] = copiedSetting{theirs.digest(), cmp.Or(copied[key].Since, s.wall())}
		}
		stillCopied := action == settingEqual && state.here == state.copied && !state.takenOver
		id, name, _ := parseGroupSettingKey(key)
		if needsGrant(name) && s.broker.Rules != nil && (action == settingCopied || stillCopied) {
			commands = append(commands, s.grantCommands(image, id, name, grants[id])...)
		}
	}
	if len(commands) == 0 {
		return nil, nil
	}
	maps.DeleteFunc(copied, func(_ string, c copiedSetting) bool { return c.Digest == "" })
	commands = slices.DeleteFunc(commands, func(c catalog.Command) bool { return c == nil })
	return append(commands, catalog.NewDocument(settingsPrefix+s.link.Name, version, copied)), nil
}

// settingState is what a round knows of one setting. An empty digest stands for an absent setting.
type settingState struct {
	// here and there are the digests in both clusters, and copied is that of the mirror's last copy.
	here, there, copied string
	takenOver           bool
	sourceIntact        bool
	// privileged means that ACLs which are owned here grant access to the user's name.
	privileged bool
	// tooNew means that the source's value needs a higher feature level than this cluster has.
	tooNew bool
}

type settingAction int

const (
	settingEqual settingAction = iota
	settingOwnedHere
	settingKept
	settingPrivileged
	settingTooNew
	// settingCopied adds, replaces or removes the setting here.
	settingCopied
)

func (s settingState) decide() settingAction {
	switch {
	case s.here == s.there:
		return settingEqual
	case s.here != s.copied || s.takenOver:
		return settingOwnedHere
	case s.tooNew:
		return settingTooNew
	case s.here != "" && !s.sourceIntact:
		return settingKept
	case s.here == "" && s.privileged:
		return settingPrivileged
	}
	return settingCopied
}

func (s *syncer) previewSetting(key string, state settingState) {
	switch {
	case !s.previews || state.here == "":
	case state.there == "":
		s.removed = append(s.removed, key+" is removed")
	default:
		s.removed = append(s.removed, key+" is replaced by the source's")
	}
}

func (s *syncer) localPrincipals(image *catalog.Image) map[string]bool {
	all := map[string]bool{}
	for id, a := range image.ACLs.All {
		if a.Allow && id != aclOf(s.link.Name, a.Entry).ID {
			all[a.Principal] = true
		}
	}
	return all
}

// returnSettings records, for a failback, that the source owns the settings that it has taken over.
func (s *syncer) returnSettings(image *catalog.Image) catalog.Command {
	here := settingsOf(image, s.link)
	copied, version := copiedSettings(image, s.link.Name)
	for _, key := range s.history.Settings {
		if ours, ok := here[key]; ok {
			copied[key] = copiedSetting{ours.digest(), s.wall()}
		}
	}
	return catalog.NewDocument(settingsPrefix+s.link.Name, version, copied)
}
