// The settings for TLS and SASL. A Writer takes them in a transport, and a Reader in a dialer.
package main

import (
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"

	"millrace/clients/protocol"
)

func transport(s *protocol.Security) kafka.RoundTripper {
	if s == nil {
		return kafka.DefaultTransport
	}
	return &kafka.Transport{TLS: s.TLS(), SASL: mechanism(s.Sasl)}
}

func dialer(s *protocol.Security) *kafka.Dialer {
	dialer := *kafka.DefaultDialer
	if s != nil {
		dialer.TLS, dialer.SASLMechanism = s.TLS(), mechanism(s.Sasl)
	}
	return &dialer
}

func mechanism(login *protocol.Login) sasl.Mechanism {
	if login == nil {
		return nil
	}
	if login.Mechanism == "PLAIN" {
		return plain.Mechanism{Username: login.Username, Password: login.Password}
	}
	hashes := map[string]scram.Algorithm{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	mechanism, err := scram.Mechanism(hashes[login.Mechanism], login.Username, login.Password)
	protocol.Must(err)
	return mechanism
}
