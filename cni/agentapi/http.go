// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"syscall"
)

// The client speaks HTTP/1.0, so the server sends no chunks, and ends its response by closing the connection.
// Every reply is a JSON object, so a body that was cut short is invalid, and no header needs to be read.

const (
	statusOK       = 200
	statusNotFound = 404
)

// formatRequest returns a POST of body.
func formatRequest(path string, body []byte) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.0\r\nContent-Length: %d\r\nContent-Type: %s\r\n\r\n%s", path, len(body), ContentType, body)
}

// response is an HTTP response.
type response struct {
	code   int
	status string // the code with its reason: "404 Not Found"
	body   []byte
}

// readResponse reads one response, up to the end of the connection.
func readResponse(conn io.Reader) (response, error) {
	data, err := readLimited(conn, MaxReply)
	// If the server has answered without reading the whole request, a reset follows its response.
	if err != nil && !errors.Is(err, syscall.ECONNRESET) {
		return response{}, err
	}
	head, body, hasBody := strings.Cut(string(data), "\r\n\r\n")
	if !hasBody {
		return response{}, io.ErrUnexpectedEOF
	}
	line, _, _ := strings.Cut(head, "\r\n")
	version, status, _ := strings.Cut(line, " ")
	digits, _, _ := strings.Cut(status, " ")
	code, err := strconv.Atoi(digits)
	if !strings.HasPrefix(version, "HTTP/1.") || err != nil {
		return response{}, fmt.Errorf("%.40q is not a status line of HTTP", line)
	}
	return response{code: code, status: status, body: []byte(body)}, nil
}
