package command

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"multipaxos/impl/paxos"
)

// kubernetesObject has the fields of a Service, a StatefulSet or a Pod that the tests need.
type kubernetesObject struct {
	Kind     string
	Metadata metadata
	Spec     struct {
		Ports    []struct{ Port string }
		Template struct {
			Metadata metadata
			Spec     pod
		}
		Pod pod `yaml:",inline"`
	}
}

type metadata struct {
	Name   string
	Labels map[string]string
}

type pod struct {
	Hostname, Subdomain string
	Security            map[string]any `yaml:"securityContext"`
	Affinity            map[string]any
	Volumes             []map[string]any
	Containers          []struct {
		Image     string
		Args      []string
		Security  map[string]any `yaml:"securityContext"`
		Resources struct{ Requests struct{ CPU, Memory string } }
		Mounts    []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
		Startup   probe `yaml:"startupProbe"`
		Liveness  probe `yaml:"livenessProbe"`
		Readiness probe `yaml:"readinessProbe"`
	}
}

type probe struct {
	Get      struct{ Scheme, Port, Path string } `yaml:"httpGet"`
	Period   int                                 `yaml:"periodSeconds"`
	Failures int                                 `yaml:"failureThreshold"`
}

// manifests returns the objects of the recipe, by kind and name.
func manifests(t *testing.T) map[string]kubernetesObject {
	objects := map[string]kubernetesObject{}
	text := recipeFile(t, "bank.yaml") + "---\n" + recipeFile(t, "restore.yaml")
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o kubernetesObject
		err := decoder.Decode(&o)
		if err == io.EOF {
			return objects
		}
		require.NoError(t, err)
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}

func TestPodsAreRestrictedSpreadAndSized(t *testing.T) {
	objects := manifests(t)
	template, restore := objects["StatefulSet/bank"].Spec.Template, objects["Pod/bank-restore"]
	for _, p := range []pod{template.Spec, restore.Spec.Pod} {
		c := p.Containers[0]
		assert.Subset(t, p.Security,
			map[string]any{"runAsNonRoot": true, "seccompProfile": map[string]any{"type": "RuntimeDefault"}})
		assert.Subset(t, c.Security,
			map[string]any{"allowPrivilegeEscalation": false, "capabilities": map[string]any{"drop": []any{"ALL"}}})
		assert.Equal(t, fmt.Sprintf("map[podAntiAffinity:map[requiredDuringSchedulingIgnoredDuringExecution:["+
			"map[labelSelector:map[matchLabels:%v] topologyKey:kubernetes.io/hostname]]]]", template.Metadata.Labels),
			fmt.Sprint(p.Affinity))
		assert.NotEmpty(t, c.Resources.Requests.CPU)
		assert.NotEmpty(t, c.Resources.Requests.Memory)
	}
	node := template.Spec.Containers[0]
	assert.GreaterOrEqual(t, node.Liveness.Period*node.Liveness.Failures, 300, "seconds until a restart")

	// The restore runs with the name, the user and the files of the first node.
	p := restore.Spec.Pod
	assert.Contains(t, recipeFile(t, "kubernetes.toml"), "[nodes.N1]\naddress = \""+p.Hostname+"."+p.Subdomain+":")
	assert.Equal(t, template.Metadata.Labels, restore.Metadata.Labels)
	assert.Equal(t, template.Spec.Security, p.Security)
	assert.Equal(t, node.Image, p.Containers[0].Image)
	assert.Equal(t, node.Mounts, p.Containers[0].Mounts)
	claim := map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": "data-" + p.Hostname}}
	assert.Equal(t, append(template.Spec.Volumes, claim), p.Volumes)
}

func TestDeploymentWithKubernetes(t *testing.T) {
	objects := manifests(t)
	d := newDeployment(t, "kubernetes.toml", recipeFile(t, "kubernetes.toml"), "bank-0", "bank-1", "bank-2")
	// This kubectl copies the files of a config map or a secret into a directory of that name.
	const kubectl = `kubectl() { for arg; do case $arg in --from-file=*) mkdir -p $2; cp ${arg#*=} $2;; esac; done; }
`
	d.shell(kubectl + recipe(t, "mkdir -p config") + recipe(t, "kubectl create configmap"))
	d.config = filepath.Join(d.dir, "config", "cluster.toml")

	container := objects["StatefulSet/bank"].Spec.Template.Spec.Containers[0]
	paths := map[string]string{}
	for _, mount := range container.Mounts {
		paths[mount.Name] = mount.Path
	}
	d.serve, d.volume = container.Args, paths["data"]
	d.restore = objects["Pod/bank-restore"].Spec.Pod.Containers[0].Args
	for node := range 3 {
		d.install(node, map[string]string{paths["config"]: "configmap/.", paths["keys"]: "secret/."}, d.volume)
	}
	script := recipe(t, "for i in 0 1 2")
	d.run(kubectl + script) // the nodes are on loopback already, so nothing is forwarded

	// With the real addresses, the script's configuration names the forwarded ports.
	writeFile(t, filepath.Join(d.dir, "config", "real.toml"), recipeFile(t, "kubernetes.toml"))
	d.shell(submatch(t, `(sed .*) config/cluster.toml`, script) + " config/real.toml > config/outside.toml")
	outside, err := readConfig(filepath.Join(d.dir, "config", "outside.toml"))
	require.NoError(t, err)
	forwardedHost, port, err := net.SplitHostPort(outside.Nodes[paxos.Address(2)].HTTP)
	require.NoError(t, err)
	assert.Equal(t, submatch(t, `port-forward bank-\$i (\d+)\$i:`, script)+"1", port)

	c, err := readConfig(d.config)
	require.NoError(t, err)
	assert.Equal(t, "0.0.0.0:"+objects["Service/bank-api"].Spec.Ports[0].Port, d.original.httpListenAddress(1))
	for _, host := range []string{"bank-api", forwardedHost} {
		files, err := c.certificates(defaultClient).Client(host)
		require.NoError(t, err)
		anonymous := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: files.RootCAs, ServerName: files.ServerName}}}
		for _, p := range []probe{container.Startup, container.Liveness, container.Readiness} {
			assert.Equal(t, "0.0.0.0:"+p.Get.Port, d.original.httpListenAddress(1))
			poll(t, "status 200 from "+p.Get.Path, func() bool {
				response, err := anonymous.Get(p.Get.Scheme + "://" + c.Nodes[1].HTTP + p.Get.Path)
				require.NoError(t, err)
				response.Body.Close()
				return response.StatusCode == http.StatusOK
			})
		}
	}
}
