package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/consul/api"
)

var greeting atomic.Value

func main() {
	port, err := strconv.Atoi(os.Getenv("PORT"))
	if err != nil {
		log.Fatal("set PORT to a number")
	}
	// Connects to CONSUL_HTTP_ADDR (default 127.0.0.1:8500).
	client, err := api.NewClient(api.DefaultConfig())
	if err != nil {
		log.Fatal(err)
	}

	greeting.Store("Hello")
	go watchGreeting(client)

	http.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) {})
	http.HandleFunc("/greeting", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, greeting.Load())
	})
	http.HandleFunc("/instances", func(w http.ResponseWriter, r *http.Request) {
		addresses, err := findInstances(client, "greeter")
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
		for _, address := range addresses {
			fmt.Fprintln(w, address)
		}
	})
	go func() { log.Fatal(http.ListenAndServe(fmt.Sprintf(":%d", port), nil)) }()

	// The ID must be unique on this agent.
	id := fmt.Sprintf("greeter-%d", port)
	err = client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		ID:   id,
		Name: "greeter",
		Port: port,
		Check: &api.AgentServiceCheck{
			HTTP:                           fmt.Sprintf("http://127.0.0.1:%d/health", port),
			Interval:                       "2s",
			DeregisterCriticalServiceAfter: "1m",
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	stopped, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	<-stopped.Done()
	if err := client.Agent().ServiceDeregister(id); err != nil {
		log.Fatal(err)
	}
}

// findInstances returns the addresses of healthy instances.
func findInstances(client *api.Client, service string) ([]string, error) {
	// The agent's cache answers even while the servers are down.
	options := &api.QueryOptions{UseCache: true, AllowStale: true}
	entries, _, err := client.Health().Service(service, "", true, options)
	var addresses []string
	for _, entry := range entries {
		// Fall back to the node's address.
		host := entry.Service.Address
		if host == "" {
			host = entry.Node.Address
		}
		addresses = append(addresses, fmt.Sprintf("%s:%d", host, entry.Service.Port))
	}
	return addresses, err
}

// watchGreeting keeps greeting in sync with a key.
func watchGreeting(client *api.Client) {
	var index uint64
	for {
		pair, meta, err := client.KV().Get("greeter/greeting", &api.QueryOptions{WaitIndex: index})
		if err != nil {
			// Keep the last value while the agent or the servers are down.
			log.Print(err)
			index = 0
			time.Sleep(time.Second)
			continue
		}
		index = meta.LastIndex
		if pair == nil {
			greeting.Store("Hello")
		} else {
			greeting.Store(string(pair.Value))
		}
	}
}
