// The options for TLS and SASL.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// security is described in lib/security.ts.
type security struct {
	Ca, Cert, Key string
	Sasl          *login
}

type login struct {
	Mechanism, Username, Password, TokenUrl string
}

func securityOptions(s *security) []kgo.Opt {
	if s == nil {
		return nil
	}
	authority, err := os.ReadFile(s.Ca)
	must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if s.Cert != "" {
		pair, err := tls.LoadX509KeyPair(s.Cert, s.Key)
		must(err)
		config.Certificates = []tls.Certificate{pair}
	}
	// The client retries failed connections in silence, unless it has a logger.
	options := []kgo.Opt{kgo.DialTLSConfig(config), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelError, nil))}
	if s.Sasl != nil {
		options = append(options, kgo.SASL(s.Sasl.mechanism()))
	}
	return options
}

func (l login) mechanism() sasl.Mechanism {
	switch l.Mechanism {
	case "PLAIN":
		return plain.Auth{User: l.Username, Pass: l.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: l.Username, Pass: l.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: l.Username, Pass: l.Password}.AsSha512Mechanism()
	default:
		return oauth.Oauth(l.token)
	}
}

func (l login) token(ctx context.Context) (oauth.Auth, error) {
	request, err := http.NewRequestWithContext(ctx, "POST", l.TokenUrl, strings.NewReader("grant_type=client_credentials"))
	must(err)
	request.SetBasicAuth(l.Username, l.Password)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return oauth.Auth{}, err
	}
	defer response.Body.Close()
	var body struct {
		Token string `json:"access_token"`
	}
	err = json.NewDecoder(response.Body).Decode(&body)
	return oauth.Auth{Token: body.Token}, err
}
