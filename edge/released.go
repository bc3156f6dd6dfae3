package edge

import (
	"github.com/shortline/shortline/edge/forward"
	"github.com/shortline/shortline/replication"
)

// These aliases keep programs working that were written for the first release, which had the names in this package.
type (
	Writer          = replication.Writer
	Directory       = forward.Directory
	StaticDirectory = forward.StaticDirectory
	PrimaryHead     = forward.PrimaryHead
	PeerNode        = forward.PeerNode
	PeerConfig      = forward.PeerConfig
	Peer            = forward.Peer
	ForwarderConfig = forward.ForwarderConfig
	Forwarder       = forward.Forwarder
	RouterConfig    = forward.RouterConfig
	Router          = forward.Router
)

// As above.
var (
	ErrNoPrimary  = forward.ErrNoPrimary
	ErrNotPrimary = replication.ErrNotPrimary

	NewForwarder = forward.NewForwarder
	NewPeer      = forward.NewPeer
	NewRouter    = forward.NewRouter
	PrimaryNodes = forward.PrimaryNodes
)
