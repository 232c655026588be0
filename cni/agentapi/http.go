// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net/textproto"
	"strconv"
	"strings"
)

// This file has the part of HTTP/1.1 that the client needs: one POST on a connection of its own,
// and one response of the agent's net/http server. Whatever that server never sends is an error.

const (
	statusOK          = 200
	statusNoContent   = 204
	statusNotModified = 304
	statusNotFound    = 404

	// maxResponseHeader limits the status line and the headers, in bytes.
	maxResponseHeader = 64 << 10
	// maxChunkSizeDigits is more than a chunk of MaxReply bytes needs.
	maxChunkSizeDigits = 8
	crlf               = "\r\n"
)

// formatRequest returns a POST of body. The bytes are those that net/http sends, which released plugins use.
func formatRequest(path string, body []byte) []byte {
	const format = "POST %s HTTP/1.1\r\nHost: agent\r\nUser-Agent: Go-http-client/1.1\r\n" +
		"Content-Length: %d\r\nContent-Type: %s\r\nConnection: close\r\n\r\n%s"
	return fmt.Appendf(nil, format, path, len(body), ContentType, body)
}

// response is a complete HTTP response.
type response struct {
	code   int
	status string // the code with its reason: "404 Not Found"
	body   []byte // at most MaxReply bytes
}

// readResponse reads one response. A body that ends before its announced end is an error.
func readResponse(conn io.Reader) (response, error) {
	limited := &io.LimitedReader{R: conn, N: maxResponseHeader}
	r := bufio.NewReader(limited)
	head := textproto.NewReader(r)
	line, err := head.ReadLine()
	if err != nil {
		return response{}, unexpectedIfEOF(err)
	}
	resp, err := parseStatusLine(line)
	if err != nil {
		return response{}, err
	}
	header, err := head.ReadMIMEHeader()
	if err != nil {
		return response{}, fmt.Errorf("headers: %w", unexpectedIfEOF(err))
	}
	if resp.code < statusOK || resp.code == statusNoContent || resp.code == statusNotModified {
		return response{}, fmt.Errorf("the status %d has no body", resp.code)
	}
	limited.N = math.MaxInt64 // the body has a limit of its own
	resp.body, err = readBody(r, header)
	if err != nil {
		return response{}, unexpectedIfEOF(err)
	}
	return resp, nil
}

// parseStatusLine returns a response without a body for a line such as "HTTP/1.1 200 OK".
func parseStatusLine(line string) (response, error) {
	status, isHTTP := strings.CutPrefix(line, "HTTP/1.1 ")
	digits, _, _ := strings.Cut(status, " ")
	code, err := strconv.ParseUint(digits, 10, 16)
	if !isHTTP || len(digits) != 3 || err != nil {
		return response{}, fmt.Errorf("%.40q is not the status line of HTTP/1.1", line)
	}
	return response{code: int(code), status: status}, nil
}

// readBody reads the body that follows header. The server announces the length of a short body, and
// sends a long one in chunks. Without either, the body ends with the connection.
func readBody(r *bufio.Reader, header textproto.MIMEHeader) ([]byte, error) {
	lengths, encodings := header["Content-Length"], header["Transfer-Encoding"]
	switch {
	case len(lengths)+len(encodings) > 1:
		return nil, errors.New("more than one header gives the length of the body")
	case len(header["Trailer"]) > 0:
		return nil, errors.New("trailers are not supported")
	case len(encodings) == 1 && encodings[0] == "chunked":
		return readChunks(r)
	case len(encodings) == 1:
		return nil, fmt.Errorf("the Transfer-Encoding %.40q is not supported", encodings[0])
	case len(lengths) == 1:
		length, err := strconv.ParseUint(lengths[0], 10, 63)
		if err != nil {
			return nil, fmt.Errorf("the Content-Length %.40q is not a length", lengths[0])
		}
		return appendToBody(nil, r, length)
	}
	return readLimited(r, MaxReply)
}

// readChunks reads a body in chunks. Each chunk is a line with its size in hexadecimal, the data,
// and a line break. The last chunk has the size 0.
func readChunks(r *bufio.Reader) ([]byte, error) {
	var body []byte
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		digits := strings.TrimSuffix(string(line), crlf)
		size, err := strconv.ParseUint(digits, 16, 63)
		if err != nil || len(digits) > maxChunkSizeDigits {
			return nil, fmt.Errorf("%.40q is not the size of a chunk", line)
		}
		body, err = appendToBody(body, r, size)
		if err != nil {
			return nil, err
		}
		var end [len(crlf)]byte
		if _, err := io.ReadFull(r, end[:]); err != nil {
			return nil, err
		}
		if string(end[:]) != crlf {
			return nil, errors.New("a chunk is longer than its size")
		}
		if size == 0 {
			return body, nil
		}
	}
}

// appendToBody reads exactly n bytes and appends them to body, unless body would exceed MaxReply.
func appendToBody(body []byte, r io.Reader, n uint64) ([]byte, error) {
	start := len(body)
	if n > uint64(MaxReply-start) {
		return nil, tooLongError(MaxReply)
	}
	body = append(body, make([]byte, n)...)
	_, err := io.ReadFull(r, body[start:])
	return body, err
}

// unexpectedIfEOF is for a read in the middle of a response, where the connection must not end.
func unexpectedIfEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
