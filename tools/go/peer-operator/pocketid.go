package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const pageSize = 100

// oidcClient is a client as Pocket-ID accepts and returns it.
type oidcClient struct {
	ID                       string   `json:"id,omitempty"`
	Name                     string   `json:"name"`
	CallbackURLs             []string `json:"callbackURLs"`
	LogoutCallbackURLs       []string `json:"logoutCallbackURLs"`
	IsPublic                 bool     `json:"isPublic"`
	PKCEEnabled              bool     `json:"pkceEnabled"`
	RequiresReauthentication bool     `json:"requiresReauthentication"`
	IsGroupRestricted        bool     `json:"isGroupRestricted"`
}

// pocketID calls one server, and keeps the list of its clients that all reconciles share.
type pocketID struct {
	url    string
	apiKey string

	lock      sync.Mutex
	byName    map[string]oidcClient
	fetchedAt time.Time
}

// find looks a client up in the shared list, which it fetches again unless it is newer than `fetchedAfter`.
func (server *pocketID) find(ctx context.Context, name string, fetchedAfter time.Time) (oidcClient, bool, error) {
	server.lock.Lock()
	defer server.lock.Unlock()

	if server.fetchedAt.Before(fetchedAfter) {
		started := time.Now()
		byName, err := server.list(ctx)
		if err != nil {
			return oidcClient{}, false, err
		}
		server.byName, server.fetchedAt = byName, started
	}

	found, exists := server.byName[name]
	return found, exists, nil
}

func (server *pocketID) list(ctx context.Context) (map[string]oidcClient, error) {
	byName := map[string]oidcClient{}
	for number := 1; ; number++ {
		var page struct {
			Data       []oidcClient
			Pagination struct{ TotalPages int }
		}
		path := fmt.Sprintf("/api/oidc/clients?pagination[page]=%d&pagination[limit]=%d", number, pageSize)
		if err := server.request(ctx, http.MethodGet, path, nil, &page); err != nil {
			return nil, err
		}

		for _, listed := range page.Data {
			byName[listed.Name] = listed
		}
		if number >= page.Pagination.TotalPages {
			return byName, nil
		}
	}
}

// requestClient sends a request that returns a client, and notes that client in the shared list.
func (server *pocketID) requestClient(ctx context.Context, method, path string, body any) (oidcClient, error) {
	var result oidcClient
	if err := server.request(ctx, method, "/api/oidc/clients"+path, body, &result); err != nil {
		return result, err
	}

	server.lock.Lock()
	defer server.lock.Unlock()
	server.byName[result.Name] = result
	return result, nil
}

func (server *pocketID) request(ctx context.Context, method, path string, body, result any) error {
	var encoded bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&encoded).Encode(body); err != nil {
			return err
		}
	}

	request, err := http.NewRequestWithContext(ctx, method, server.url+path, &encoded)
	if err != nil {
		return err
	}
	request.Header.Set("X-API-Key", server.apiKey)
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	content, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s %s: %s", method, path, response.Status)
	}
	return json.Unmarshal(content, result)
}
