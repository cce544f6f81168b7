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
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/node/level"
	"millrace/node/quota"
)

// settingsPrefix, followed by a mirror's name, is the document with a copiedSetting for each key.
const settingsPrefix = "mirror-settings/"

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

// setting is a user, a quota or a group's config. The zero value stands for none.
type setting struct {
	set, remove catalog.Command
	// principal is set for a user.
	principal string
	// since is the feature level that a group's config needs.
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
	for _, r := range image.Resources.All {
		for i := 0; r.Type == catalog.ResourceGroup && groups(r.Name) && i < len(r.Configs); i++ {
			c := r.Configs[i]
			all[fmt.Sprintf("config %s of group %q", c.Name, r.Name)] = setting{
				set:    catalog.SetConfigs{Type: r.Type, Name: r.Name, Changes: []catalog.ConfigChange{{Name: c.Name, Value: c.Value}}},
				remove: catalog.SetConfigs{Type: r.Type, Name: r.Name, Changes: []catalog.ConfigChange{{Name: c.Name, Op: catalog.ConfigDelete}}},
				since:  config.Since(c.Name, &c.Value),
			}
		}
	}
	return all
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
	part := catalog.Image{Features: image.Features, Users: image.Users, Quotas: image.Quotas}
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

// copySettings follows the settings of a Millrace source that is mirrored as a whole. One that was made or changed here stays,
// and after the first failover all do.
func (s *syncer) copySettings(image *catalog.Image, at *source.Cluster) error {
	if !s.millrace || !s.recordsOwners() || s.link.Topics != "" || s.link.options().SkipSettings {
		return nil
	}
	r, err := adminapi.CallMirrorSettings.Invoke(s.client.SendAdmin, &adminapi.MirrorSettingsRequest{Known: s.settings.Digest})
	if source.Unavailable(err) {
		s.notef("users, quotas and group configs are not copied: that needs ALL on the source cluster")
		return nil
	} else if err != nil {
		return err
	}
	if r.Digest != s.settings.Digest {
		s.settings = *r
	}
	from, err := catalog.Restore(s.settings.Records, level.Newest)
	if err != nil {
		return err
	}
	s.copiesSettings = true
	here, there, taken := settingsOf(image, &Link{}), settingsOf(from, s.link), s.link.takeover(image).Settings
	copied, version := copiedSettings(image, s.link.Name)
	privileged, trusted := s.localPrincipals(image), true
	keys := slices.Concat(slices.Sorted(maps.Keys(there)), slices.Sorted(maps.Keys(copied)))
	slices.Sort(keys)
	if slices.ContainsFunc(keys, func(key string) bool {
		ours := here[key].digest()
		return ours != "" && ours == copied[key].Digest && ours != there[key].digest() && taken[key] == 0
	}) {
		if trusted, err = s.sourceIntact(at); err != nil {
			return err
		}
	}
	var commands []catalog.Command
	for _, key := range slices.Compact(keys) {
		ours, theirs := here[key], there[key]
		state := settingState{
			here: ours.digest(), there: theirs.digest(), copied: copied[key].Digest,
			takenOver: taken[key] > 0, sourceIntact: trusted, privileged: privileged[theirs.principal],
			tooNew: theirs.since > image.Level(),
		}
		switch state.decide() {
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
	}
	if len(commands) == 0 {
		return nil
	}
	maps.DeleteFunc(copied, func(_ string, c copiedSetting) bool { return c.Digest == "" })
	commands = slices.DeleteFunc(commands, func(c catalog.Command) bool { return c == nil })
	return s.change(append(commands, catalog.NewDocument(settingsPrefix+s.link.Name, version, copied))...)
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
