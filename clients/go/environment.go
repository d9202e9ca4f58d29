package meridiantest

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// Environ returns this process's environment with the variables that point an application at the
// cluster, with test credentials in place of the user's. Use it as the Env of an exec.Cmd.
func (c *Cluster) Environ(t testing.TB) []string {
	t.Helper()
	return c.appVariables(t).apply(userEnviron())
}

// Setenv sets the variables of [Cluster.Environ] in this process until the test ends, so that
// config.LoadDefaultConfig finds the cluster. Like t.Setenv, it cannot be used in parallel tests.
func (c *Cluster) Setenv(t testing.TB) {
	t.Helper()
	v := c.appVariables(t)
	changes := map[string]change{}
	for _, name := range v.names() {
		changes[name] = change{user: userGetenv(name), ours: v.Set[name]}
	}
	for name, value := range v.Set {
		t.Setenv(name, value)
	}
	for _, name := range v.Unset {
		t.Setenv(name, "") // Restores the variable when the test ends.
		check(t, os.Unsetenv(name))
	}
	outer := replaceChanges(changes)
	t.Cleanup(func() { replaceChanges(outer) })
}

func (c *Cluster) appVariables(t testing.TB) variables {
	t.Helper()
	check(t, c.checkOpen())
	var v variables
	if c.variables != nil {
		v = *c.variables
	} else {
		cmd := command("env", "--endpoint="+c.endpoint, "--region="+c.regions[0], "--directory="+t.TempDir())
		check(t, runJSON(cmd, &v))
	}
	if c.options.realAWS {
		if v.RealAWS == nil {
			check(t, errors.New("the real-AWS option needs a newer `meridian` program"))
		}
		return *v.RealAWS
	}
	if c.options.credentials.HasKeys() {
		v.Set = maps.Clone(v.Set)
		maps.Copy(v.Set, credentialVariables(c.options.credentials).Set)
		// Under --role, the cluster's variables have a token that belongs to another access key.
		delete(v.Set, "AWS_SESSION_TOKEN")
		v.Unset = slices.Concat(v.Unset, []string{"AWS_SESSION_TOKEN"})
	}
	return v
}

// variables are changes to an environment, as "meridian env" prints them.
type variables struct {
	Set     map[string]string
	Unset   []string
	RealAWS *variables `json:"real_aws"`
}

func credentialVariables(credentials aws.Credentials) variables {
	return variables{
		Set: map[string]string{
			"AWS_ACCESS_KEY_ID":     credentials.AccessKeyID,
			"AWS_SECRET_ACCESS_KEY": credentials.SecretAccessKey,
		},
		Unset: []string{"AWS_SESSION_TOKEN"},
	}
}

func (v variables) names() []string {
	return slices.Concat(slices.Collect(maps.Keys(v.Set)), v.Unset)
}

func (v variables) apply(environ []string) []string {
	names := v.names()
	environ = slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(names, name)
	})
	for name, value := range v.Set {
		environ = append(environ, name+"="+value)
	}
	return environ
}

// A change is what Setenv has done to one variable. An empty value means unset.
type change struct{ user, ours string }

// The changes in effect. Without them, a cluster that is created after Setenv would take our
// MERIDIAN_ENDPOINT for the user's, and requests would lose the user's credentials.
var current struct {
	sync.Mutex
	changes map[string]change
}

func replaceChanges(changes map[string]change) (previous map[string]change) {
	current.Lock()
	defer current.Unlock()
	previous, current.changes = current.changes, changes
	return previous
}

// userGetenv is os.Getenv without the effect of Setenv.
func userGetenv(name string) string {
	current.Lock()
	defer current.Unlock()
	value := os.Getenv(name)
	if change, ok := current.changes[name]; ok && change.ours == value {
		return change.user
	}
	return value
}

// userEnviron is os.Environ without the effect of Setenv.
func userEnviron() []string {
	current.Lock()
	names := slices.Collect(maps.Keys(current.changes))
	current.Unlock()
	undo := variables{Set: map[string]string{}, Unset: names}
	for _, name := range names {
		if value := userGetenv(name); value != "" {
			undo.Set[name] = value
		}
	}
	return undo.apply(os.Environ())
}

// userCredentials reads the three variables together, either all from before Setenv or all from now.
func userCredentials() aws.Credentials {
	getenv := userGetenv
	if getenv("AWS_ACCESS_KEY_ID") == os.Getenv("AWS_ACCESS_KEY_ID") {
		getenv = os.Getenv
	}
	return aws.Credentials{
		AccessKeyID:     getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    getenv("AWS_SESSION_TOKEN"),
	}
}
