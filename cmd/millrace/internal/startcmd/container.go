package startcmd

import (
	"errors"
	"log/slog"
	"strconv"
	"strings"

	"millrace/cmd/millrace/internal/kafkaimage"
	"millrace/cmd/millrace/internal/settings"
	"millrace/node/catalog"
	"millrace/node/config"
)

// The defaults of --container. They were the command line of the image of 0.2.0.
const (
	containerData   = "/data"
	containerListen = "0.0.0.0:9092"
	containerHTTP   = "0.0.0.0:9644"
)

// given describes the command line to package kafkaimage.
func (o options) given(set *settings.Set) kafkaimage.Given {
	g := kafkaimage.Given{
		Listen: o.listenGiven || o.secure != "", Cluster: len(o.peers) > 0 || o.join != "" || o.nodes != 1,
		Secret:       o.secretFile+o.env.peerSecret+set.Get("millrace.secret.file") != "",
		Certificates: o.certificates.Key != "",
	}
	if o.container && o.kafkaEnv {
		g.File = o.config
	}
	return g
}

// containerAddresses applies the default addresses of --container.
func (o *options) containerAddresses(set *settings.Set) {
	if !o.container {
		return
	}
	if !o.listenGiven && set.Get("listeners") == "" {
		o.listen, o.listenGiven = containerListen, true
	}
	protected := o.httpOpen || set.Get("millrace.http.login.file") != ""
	asks := config.AsksClients(set.Values) && set.Get("millrace.http.keystore.location") == ""
	switch {
	case o.httpGiven:
	case !protected && (asks || config.Strict(set.Values)):
		set.Notice("metrics and probes are served on %s only, because clients must authenticate: "+
			"set millrace.http.login.file or MILLRACE_HTTP_OPEN=true to serve them on all addresses", o.http)
	default:
		o.http = containerHTTP
	}
	o.httpGiven = true // if another broker had the port, the health check would report on that one
}

// adoptIdentity reconciles the IDs of the variables with those of an existing data directory. Version 0.2.0 ignored the
// variables, so its directories have node ID 1 and a generated cluster ID.
func (o *options) adoptIdentity(set *settings.Set, d *kafkaimage.Derived) {
	meta := readMeta(o.data)
	switch id := d.ClusterID; {
	case id.Value == "":
	case o.clusterIDGiven:
		if id.Value != o.clusterID {
			set.Ignore(id.Source, "overridden by "+o.env.flagLabel("cluster-id"))
		}
		d.ClusterID = settings.Setting{}
	case meta.Cluster != "" && meta.Cluster != id.Value:
		set.Ignore(id.Source, "it names a new cluster only, and the data directory belongs to cluster "+meta.Cluster)
		d.ClusterID = settings.Setting{}
	}
	g := o.given(set)
	single := !g.Cluster && len(config.SplitList(set.Get("controller.quorum.voters"))) <= 1
	if !single || meta.Cluster == "" || meta.Node != 1 || o.nodeID >= 0 {
		return
	}
	for _, name := range []string{"node.id", "broker.id"} {
		if g.Owns(set, name) && set.Get(name) != strconv.Itoa(meta.Node) {
			const reason = "the data directory keeps its node ID, 1"
			set.Drop(name, reason)
			set.Drop("controller.quorum.voters", reason)
		}
	}
}

// chooseSecret returns the cluster's secret: that of a file, that of the variable, or the derived one.
func (o options) chooseSecret(fromFile []byte, derived settings.Setting) (secret []byte, source string, err error) {
	switch {
	case fromFile != nil && o.env.peerSecret != "":
		return nil, "", errors.New(peerSecretVariable + " and a secret file are both set; set only one")
	case o.env.peerSecret != "":
		return []byte(o.env.peerSecret), peerSecretVariable, nil
	case derived.Value != "":
		return []byte(derived.Value), derived.Source, nil
	}
	return fromFile, "", nil
}

// warnUnlistedUsers reports the stored users that the variables lack. The variables have not made them, as far as the
// cluster knows, so they are not deleted.
func warnUnlistedUsers(image *catalog.Image, d kafkaimage.Derived, log *slog.Logger) {
	listed := map[string]bool{}
	for _, set := range d.Users {
		for _, u := range set.Users {
			listed[u.Name] = true
		}
	}
	var unlisted []string
	for _, stored := range image.Users.All {
		if !listed[stored.Name] {
			unlisted = append(unlisted, stored.Name)
		}
	}
	if d.ListsUsers && len(unlisted) > 0 {
		log.Warn("stored users that KAFKA_CLIENT_USERS does not list can still log in, also with PLAIN: to remove one, run `millrace user delete NAME`",
			"users", strings.Join(unlisted, ", "))
	}
}
