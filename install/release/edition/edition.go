// SPDX-License-Identifier: Apache-2.0

// Package edition has the version and the image name of a release, and refuses invalid ones. It
// must import little: `make release` compiles it first, to refuse bad input before the long work.
package edition

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

// DefaultRepository is for nodes that have imported the image archive. Its host is localhost, so a
// runtime never pulls it from somebody else's registry.
const DefaultRepository = "localhost/allod"

// Edition names one release.
type Edition struct {
	Version    string // v0.1.0 or v0.1.0-rc.1
	Repository string // with the registry's host
	Tag        string
}

// The grammar of image names in the OCI distribution specification.
var (
	hostPattern = regexp.MustCompile(`^([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?(\.[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)*|\[[0-9a-fA-F:]+\])(:[0-9]+)?$`)
	pathPattern = regexp.MustCompile(`^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*(/[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*)*$`)
	tagPattern  = regexp.MustCompile(`^\w[\w.-]{0,127}$`)
)

const maxRepository = 255

// Parse checks a version and an image name. An empty image means DefaultRepository, and an image
// without a tag gets the version as its tag.
func Parse(version, image string) (Edition, error) {
	if err := checkVersion(version); err != nil {
		return Edition{}, fmt.Errorf("VERSION %q: %w; write it like VERSION=v0.1.0 or VERSION=v0.1.0-rc.1", version, err)
	}
	e := Edition{Version: version, Repository: image, Tag: version}
	if image == "" {
		e.Repository = DefaultRepository
	}
	if i := strings.LastIndex(image, ":"); i > strings.LastIndex(image, "/") {
		e.Repository, e.Tag = image[:i], image[i+1:]
	}
	if err := e.checkImage(); err != nil {
		return Edition{}, fmt.Errorf("IMAGE %q: %w; write it like IMAGE=registry.example.com/allod, with or without :TAG", image, err)
	}
	return e, nil
}

func checkVersion(version string) error {
	switch {
	case !semver.IsValid(version):
		return errors.New("it is not a semantic version with a leading v")
	case semver.Build(version) != "":
		return errors.New("an image tag cannot have the + of build metadata")
	case semver.Canonical(version) != version:
		return errors.New("it needs three numbers")
	case !tagPattern.MatchString(version):
		return errors.New("an image tag has at most 128 characters")
	}
	return nil
}

func (e Edition) checkImage() error {
	host, path, hasPath := strings.Cut(e.Repository, "/")
	looksLikeRegistry := host == "localhost" || strings.ContainsAny(host, ".:")
	switch {
	case strings.Contains(e.Image(), "@"):
		return errors.New("it has a digest, which is known only after the build")
	case strings.Contains(e.Image(), "://"):
		return errors.New("it is a URL")
	case !hasPath || !looksLikeRegistry:
		return errors.New("it names no registry, and each runtime would guess its own")
	case !hostPattern.MatchString(host):
		return fmt.Errorf("the registry %q is not a host with an optional port", host)
	case !pathPattern.MatchString(path):
		return fmt.Errorf("the path %q must consist of small letters and digits, with . _ - or / between them", path)
	case len(e.Repository) > maxRepository:
		return fmt.Errorf("the name has more than %d characters", maxRepository)
	case !tagPattern.MatchString(e.Tag):
		return fmt.Errorf("the tag %q must have 1 to 128 letters, digits, _ . or -, and not begin with . or -", e.Tag)
	}
	return nil
}

// Image returns the whole name of the image.
func (e Edition) Image() string { return e.Repository + ":" + e.Tag }

// Number returns the version without its v, as charts, packages and file names have it.
func (e Edition) Number() string { return strings.TrimPrefix(e.Version, "v") }
