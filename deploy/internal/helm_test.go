// Package internal checks the chart with Helm's library and the types of Kubernetes, and compose files with Docker
// Compose's library. It starts no cluster and no container.
package internal

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const chartDir = "../helm"

// release holds the objects of a rendered chart, by kind and name.
type release struct {
	nodes    *appsv1.StatefulSet
	services map[string]*corev1.Service
	secrets  map[string]*corev1.Secret
	budget   *policyv1.PodDisruptionBudget
	ingress  *networkingv1.Ingress
	monitor  *monitoringv1.ServiceMonitor
}

// add decodes one object strictly: a field that its type does not have is an error.
func (r *release) add(doc []byte) error {
	var kind metav1.TypeMeta
	if err := yaml.Unmarshal(doc, &kind); err != nil {
		return err
	}
	into := func(object any) error {
		if err := yaml.UnmarshalStrict(doc, object); err != nil {
			return fmt.Errorf("%s: %w", kind.Kind, err)
		}
		return nil
	}
	switch kind.APIVersion + " " + kind.Kind {
	case "apps/v1 StatefulSet":
		return into(&r.nodes)
	case "v1 Service":
		s := new(corev1.Service)
		err := into(s)
		r.services[s.Name] = s
		return err
	case "v1 Secret":
		s := new(corev1.Secret)
		err := into(s)
		r.secrets[s.Name] = s
		return err
	case "policy/v1 PodDisruptionBudget":
		return into(&r.budget)
	case "networking.k8s.io/v1 Ingress":
		return into(&r.ingress)
	case "monitoring.coreos.com/v1 ServiceMonitor":
		return into(&r.monitor)
	}
	return fmt.Errorf("the test does not know %+v", kind)
}

// render does what "helm install shortline" does with these values files. Later files override earlier ones.
func render(files ...string) (*release, error) {
	chart, err := loader.LoadDir(chartDir)
	if err != nil {
		return nil, err
	}
	values := map[string]any{}
	for _, text := range files {
		more, err := loader.LoadValues(strings.NewReader(text))
		if err != nil {
			return nil, err
		}
		values = loader.MergeMaps(values, more)
	}
	options := common.ReleaseOptions{Name: "shortline", Namespace: "default", IsInstall: true}
	all, err := util.ToRenderValues(chart, values, options, nil)
	if err != nil {
		return nil, err
	}
	out, err := engine.Engine{Strict: true}.RenderWithContext(context.Background(), chart, all)
	if err != nil {
		return nil, err
	}
	r := &release{services: map[string]*corev1.Service{}, secrets: map[string]*corev1.Secret{}}
	for _, name := range slices.Sorted(maps.Keys(out)) {
		for doc := range strings.SplitSeq(out[name], "\n---\n") {
			if strings.HasSuffix(name, ".yaml") && strings.TrimSpace(doc) != "" {
				if err := r.add([]byte(doc)); err != nil {
					return nil, fmt.Errorf("%s: %w in\n%s", name, err, doc)
				}
			}
		}
	}
	return r, nil
}

func example(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(chartDir, "examples", name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// installs lists the examples, installed as their headers say, and values that the examples do not cover.
var installs = []struct {
	name     string
	examples []string
	values   string
}{
	{name: "nothing set"},
	{name: "one node", examples: []string{"one-node"}},
	{name: "several nodes", examples: []string{"several-nodes"}},
	{name: "several regions", examples: []string{"several-regions"}},
	{name: "the voter", examples: []string{"several-regions", "several-regions-voter"}},
	{name: "a secret that is made", values: `
replicaCount: 2
secrets: {postgres: "postgres://shortline:x@127.0.0.1:1/shortline", redis-password: "0123"}
config: {redis: [redis.example.org:6379], write-hold: 20s, rate-limit-address: 1000000, require-key-for-reads: true}
persistence: {enabled: false}
image: {repository: registry.example.org/shortline, tag: 1.2.3}
imagePullSecrets: [{name: registry}]
service: {type: LoadBalancer, port: 8080}
podAnnotations: {a: b}
nodeSelector: {a: b}
tolerations: [{key: a, operator: Exists}]
affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a}]}}
serviceMonitor: {enabled: true, labels: {release: prometheus}}
`},
	{name: "a database operator", values: `
replicaCount: 2
extraEnv: [{name: SHORTLINE_POSTGRES, valueFrom: {secretKeyRef: {name: db-app, key: uri}}}]
persistence: {storageClass: fast}
`},
}

func (r *release) container() *corev1.Container { return &r.nodes.Spec.Template.Spec.Containers[0] }

// Each example renders valid Kubernetes objects whose references resolve, and the program accepts its command line.
func TestChart(t *testing.T) {
	for _, in := range installs {
		t.Run(in.name, func(t *testing.T) {
			var files []string
			for _, name := range in.examples {
				files = append(files, example(t, name))
			}
			r, err := render(append(files, in.values)...)
			if err != nil {
				t.Fatal(err)
			}
			r.checkReferences(t)
			r.checkStopping(t)
			if faults := r.checkSettings(t); len(faults) > 0 {
				t.Errorf("shortline config check: %v", faults)
			}
		})
	}
}

// checkReferences checks that everything an object refers to exists.
func (r *release) checkReferences(t *testing.T) {
	t.Helper()
	pod, c := r.nodes.Spec.Template, r.container()
	selects := func(who string, selector map[string]string, labels map[string]string) {
		t.Helper()
		for k, v := range selector {
			if labels[k] != v {
				t.Errorf("%s looks for %s=%s, which is not in %v", who, k, v, labels)
			}
		}
		if len(selector) < 2 {
			t.Errorf("%s selects by %v alone", who, selector)
		}
	}
	ports := map[string]bool{}
	for _, p := range c.Ports {
		ports[p.Name] = true
	}
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
		if !ports[probe.HTTPGet.Port.String()] {
			t.Errorf("a probe asks port %s", &probe.HTTPGet.Port)
		}
	}
	if got := c.ReadinessProbe.HTTPGet; got.Path != "/healthz" || got.Port.String() != "http" {
		t.Errorf("nodes are ready when %v says so: it must be what is right without a database, too", got)
	}
	selects("the StatefulSet", r.nodes.Spec.Selector.MatchLabels, pod.Labels)
	selects("the PodDisruptionBudget", r.budget.Spec.Selector.MatchLabels, pod.Labels)
	for _, spread := range pod.Spec.TopologySpreadConstraints {
		selects("the spread over "+spread.TopologyKey, spread.LabelSelector.MatchLabels, pod.Labels)
	}
	for _, s := range r.services {
		selects("the Service "+s.Name, s.Spec.Selector, pod.Labels)
		for _, p := range s.Spec.Ports {
			if name := p.TargetPort.StrVal; name != "" && !ports[name] {
				t.Errorf("the Service %s leads to port %s", s.Name, name)
			}
		}
	}
	if r.services[r.nodes.Spec.ServiceName] == nil {
		t.Errorf("the StatefulSet names the Service %s", r.nodes.Spec.ServiceName)
	}
	if r.ingress != nil {
		for _, rule := range r.ingress.Spec.Rules {
			to := rule.HTTP.Paths[0].Backend.Service
			if s := r.services[to.Name]; s == nil || s.Spec.Ports[0].Name != to.Port.Name {
				t.Errorf("the Ingress leads %s to %+v", rule.Host, to)
			}
		}
	}
	if r.monitor != nil {
		s := r.services[r.nodes.Spec.ServiceName]
		selects("the ServiceMonitor", r.monitor.Spec.Selector.MatchLabels, s.Labels)
		from := r.monitor.Spec.Endpoints[0]
		if s.Spec.Ports[0].Name != from.Port {
			t.Errorf("the ServiceMonitor reads port %s", from.Port)
		}
		if job := s.Labels[r.monitor.Spec.JobLabel]; job != "shortline" ||
			from.RelabelConfigs[0].TargetLabel != "region" {
			t.Errorf("the alerts do not know job %q with %+v", job, from.RelabelConfigs)
		}
	}
	volumes := map[string]bool{}
	for _, v := range pod.Spec.Volumes {
		volumes[v.Name] = true
	}
	for _, v := range r.nodes.Spec.VolumeClaimTemplates {
		volumes[v.Name] = true
	}
	for _, m := range c.VolumeMounts {
		if !volumes[m.Name] {
			t.Errorf("there is no volume %s", m.Name)
		}
	}
}

// checkStopping checks that, once new requests have ceased, a node gets as much time to stop as under systemd.
func (r *release) checkStopping(t *testing.T) {
	t.Helper()
	unit, err := os.ReadFile("../systemd/shortline.service")
	if err != nil {
		t.Fatal(err)
	}
	var needs int64
	_, after, _ := strings.Cut(string(unit), "\nTimeoutStopSec=")
	if _, err := fmt.Sscan(after, &needs); err != nil {
		t.Fatal(err)
	}
	before := r.container().Lifecycle.PreStop.Sleep.Seconds
	if has := *r.nodes.Spec.Template.Spec.TerminationGracePeriodSeconds; before < 10 || has < before+needs {
		t.Errorf("a node is killed after %d s; it waits for %d s and may need %d s after that", has, before, needs)
	}
}

// checkSettings runs "shortline config check" with the pod's command line and environment, and returns the faults.
func (r *release) checkSettings(t *testing.T) []string {
	t.Helper()
	c := r.container()
	env := map[string]string{"POD_IP": "10.244.1.7", "POD_NAME": "shortline-0"}
	for _, v := range c.Env {
		if v.ValueFrom != nil && env[v.Name] == "" {
			env[v.Name] = "postgres://shortline:x@127.0.0.1:1/shortline"
		}
	}
	for _, from := range c.EnvFrom {
		if s := r.secrets[from.SecretRef.Name]; s != nil {
			maps.Copy(env, s.StringData)
			continue
		}
		env["SHORTLINE_POSTGRES"] = "postgres://shortline:x@127.0.0.1:1/shortline"
		env["SHORTLINE_CLUSTER_KEY"] = "0123456789abcdef0123456789abcdef"
	}
	var args []string
	for _, arg := range c.Args {
		for name, value := range env {
			arg = strings.ReplaceAll(arg, "$("+name+")", value)
		}
		args = append(args, arg)
	}
	return configCheck(t, t.TempDir(), args, env)
}

// The checks detect deliberate faults.
func TestChartFaultsAreFound(t *testing.T) {
	for values, want := range map[string]string{
		"config: {regoin: us-east}":           "unknown flag: --regoin",
		"config: {write-hold: soon}":          "write-hold",
		"config: {control-listen: ':8090'}":   "--control-voters",
		"secrets: {postgras: 'postgres://a'}": "SHORTLINE_POSTGRAS",
	} {
		r, err := render(values)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(r.checkSettings(t), "; "); !strings.Contains(got, want) {
			t.Errorf("%s: %q does not say %s", values, got, want)
		}
	}
	for values, want := range map[string]string{
		"replicaCount: 2": "several nodes need PostgreSQL",
		"{voter: {enabled: true}, replicaCount: 2, existingSecret: a}": "one node votes",
		"ingress: {enabled: true}":                                     "ingress.hosts",
		"tolerations: [{kee: a}]":                                      `unknown field "kee"`,
		"serviceMonitor: {enabled: true, labels: {a: [b]}}":            "labels",
	} {
		if _, err := render(values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v does not say %s", values, err, want)
		}
	}
}
