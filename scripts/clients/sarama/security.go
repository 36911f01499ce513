// The settings for TLS and SASL.
package main

import (
	"context"
	"log"
	"os"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"

	"millrace/clients/protocol"
)

func configure(p protocol.Parameters) *sarama.Config {
	config := sarama.NewConfig()
	// Only the client's log says why it has retried.
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	if p.Security == nil {
		return config
	}
	config.Net.TLS.Enable = true
	config.Net.TLS.Config = p.Security.TLS()
	if login := p.Security.Sasl; login != nil {
		sasl := &config.Net.SASL
		sasl.Enable = true
		sasl.Mechanism = sarama.SASLMechanism(login.Mechanism)
		sasl.User, sasl.Password = login.Username, login.Password
		sasl.TokenProvider = tokens{login}
		sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: hashes[login.Mechanism]} }
	}
	return config
}

type tokens struct{ *protocol.Login }

func (t tokens) Token() (*sarama.AccessToken, error) {
	token, err := t.AccessToken(context.Background())
	return &sarama.AccessToken{Token: token}, err
}

var hashes = map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}

// conversation brings SCRAM, which Sarama leaves to its user.
type conversation struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *conversation) Begin(user, password, authorizationId string) error {
	client, err := c.hash.NewClient(user, password, authorizationId)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}
