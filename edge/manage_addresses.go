package edge

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

// AddressesAnswer is the answer to GET /v1/addresses.
type AddressesAnswer struct {
	URLs []string `json:"urls" doc:"The advertised base URL, and URLs on the machine's networks. All are untested"`
}

// getAddresses answers GET /v1/addresses.
func (s *Server) getAddresses(c echo.Context) error {
	if _, err := s.allow(c.Request(), shortline.ScopeStoresWrite); err != nil {
		return err
	}
	a := AddressesAnswer{URLs: []string{}}
	if s.cfg.Steer.URL != "" && !s.cfg.Steer.URLGuessed {
		a.URLs = append(a.URLs, s.cfg.Steer.URL)
	}
	if _, port, err := net.SplitHostPort(s.listener); err == nil && s.tls == nil { // a certificate needs its name
		for _, host := range NetworkHosts(s.listener) {
			a.URLs = append(a.URLs, "http://"+net.JoinHostPort(host, port))
		}
	}
	return s.answer(c, http.StatusOK, "", &a)
}

// NetworkHosts lists the hosts at which other devices may reach a listener such as ":8080". One on loopback has none.
// It reads the machine's interfaces and sends nothing.
func NetworkHosts(listener string) []string {
	var own []net.Addr
	interfaces, _ := net.Interfaces() // the result is only a suggestion, so an error just leaves it shorter
	for _, i := range interfaces {
		if i.Flags&net.FlagRunning != 0 {
			addrs, _ := i.Addrs()
			own = append(own, addrs...)
		}
	}
	return networkHosts(listener, own)
}

func networkHosts(listener string, own []net.Addr) []string {
	host, _, err := net.SplitHostPort(listener)
	if err != nil || isLoopbackHost(listener) {
		return nil
	}
	if host != "" && !net.ParseIP(host).IsUnspecified() {
		return []string{host}
	}
	var hosts []string
	for _, addr := range own {
		// Many IPv6 addresses change every day, and a poster hangs for years.
		if p, err := netip.ParsePrefix(addr.String()); err == nil && p.Addr().Is4() && p.Addr().IsGlobalUnicast() {
			hosts = append(hosts, p.Addr().String())
		}
	}
	return hosts
}
