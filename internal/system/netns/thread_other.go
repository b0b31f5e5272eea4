//go:build !linux

package netns

import "errors"

func threadID() int { return 0 }

func unshareNetwork() error { return errors.New("network namespaces need Linux") }
