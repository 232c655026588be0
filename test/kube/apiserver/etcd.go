// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// etcd refuses a transaction of more than 128 operations or 1.5 MiB.
const (
	maxOperations = 128
	maxPutBytes   = 1 << 20
)

// etcdEntry and etcdOperation have the form of etcd's JSON gateway.
type etcdEntry struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value,omitempty"`
}

type etcdOperation struct {
	Put    etcdEntry `json:"requestPut,omitzero"`
	Delete etcdEntry `json:"requestDeleteRange,omitzero"`
}

// readEtcd returns the stored form of every object, by its key.
func (s *Server) readEtcd(ctx context.Context) (map[string][]byte, error) {
	// The end of the range is the first key without the prefix: "0" follows "/".
	answer, err := s.callEtcd(ctx, "range", map[string][]byte{"key": []byte("/registry/"), "range_end": []byte("/registry0")})
	if err != nil {
		return nil, err
	}
	var found struct{ KVs []etcdEntry }
	if err := json.Unmarshal(answer, &found); err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	objects := map[string][]byte{}
	for _, e := range found.KVs {
		objects[string(e.Key)] = e.Value
	}
	return objects, nil
}

// raiseRevision writes a key that the API server does not use, and returns the new revision of etcd.
func (s *Server) raiseRevision(ctx context.Context) (int64, error) {
	answer, err := s.callEtcd(ctx, "put", etcdEntry{Key: []byte("/filler")})
	if err != nil {
		return 0, err
	}
	var written struct {
		Header struct {
			Revision int64 `json:",string"`
		}
	}
	err = json.Unmarshal(answer, &written)
	return written.Header.Revision, err
}

// commit sends one transaction to etcd.
func (s *Server) commit(ctx context.Context, operations []etcdOperation) error {
	_, err := s.callEtcd(ctx, "txn", map[string][]etcdOperation{"success": operations})
	return err
}

func (s *Server) callEtcd(ctx context.Context, method string, arguments any) ([]byte, error) {
	body, err := json.Marshal(arguments)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:"+s.ports[0].number+"/v3/kv/"+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Close = true // A kept connection would break when a test restarts etcd.
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("etcd: %s: %s", response.Status, answer)
	}
	return answer, err
}
