// The options for TLS and SASL.
package main

import (
	"context"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/clients/protocol"
)

func securityOptions(s *protocol.Security) []kgo.Opt {
	if s == nil {
		return nil
	}
	// The client retries failed connections in silence, unless it has a logger.
	options := []kgo.Opt{kgo.DialTLSConfig(s.TLS()), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelError, nil))}
	if s.Sasl != nil {
		options = append(options, kgo.SASL(mechanism(*s.Sasl)))
	}
	return options
}

func mechanism(l protocol.Login) sasl.Mechanism {
	switch l.Mechanism {
	case "PLAIN":
		return plain.Auth{User: l.Username, Pass: l.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: l.Username, Pass: l.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: l.Username, Pass: l.Password}.AsSha512Mechanism()
	default:
		return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := l.AccessToken(ctx)
			return oauth.Auth{Token: token}, err
		})
	}
}
