// A stand-in for the kubelet and the container runtime. It serves only port forwarding, with Kubernetes' own library.
//
// Usage: kubelet ADDRESS KEYSTORE PODS
//
// The file PODS/NAMESPACE/NAME describes a running pod in JSON: its IP, and where its ports lead on the loopback.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"k8s.io/cri-streaming/pkg/streaming/portforward"
)

type sandbox struct {
	IP    string
	Ports map[int32]int
}

func readSandbox(path string) (result sandbox, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &result)
	}
	return result, err
}

// A session is the connection of one kubectl. As with containerd, it does not follow a pod that is replaced.
type session struct{ path, ip string }

func (s session) PortForward(_ context.Context, name, _ string, port int32, client io.ReadWriteCloser) error {
	defer client.Close()
	current, err := readSandbox(s.path)
	if err != nil || current.IP != s.ip {
		return fmt.Errorf("the sandbox of %s is not running", name)
	}
	localPort, isOpen := current.Ports[port]
	if !isOpen {
		return fmt.Errorf("port %d: connection refused", port)
	}
	server, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: localPort})
	if err != nil {
		return err
	}
	defer server.Close()
	go func() {
		io.Copy(server, client)
		server.CloseWrite()
	}()
	_, err = io.Copy(client, server)
	return err
}

func main() {
	address, keystore, pods := os.Args[1], os.Args[2], os.Args[3]
	http.HandleFunc("/portForward/{namespace}/{name}", func(response http.ResponseWriter, request *http.Request) {
		name := request.PathValue("name")
		path := filepath.Join(pods, request.PathValue("namespace"), name)
		pod, err := readSandbox(path)
		if err != nil {
			http.Error(response, "pod does not exist", http.StatusNotFound)
			return
		}
		portforward.ServePortForward(response, request, session{path, pod.IP}, name, "", &portforward.V4Options{},
			time.Hour, time.Minute, portforward.SupportedProtocols)
	})
	log.Fatal(http.ListenAndServeTLS(address, keystore, keystore, nil))
}
