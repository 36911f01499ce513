// The certificates and tokens with which a program authenticates.
package protocol

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"strings"
)

// Security is described in security.ts.
type Security struct {
	Ca, Cert, Key string
	Sasl          *Login
}

type Login struct {
	Mechanism, Username, Password, TokenUrl string
}

func (s Security) TLS() *tls.Config {
	authority, err := os.ReadFile(s.Ca)
	Must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if s.Cert != "" {
		pair, err := tls.LoadX509KeyPair(s.Cert, s.Key)
		Must(err)
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

// AccessToken returns a token for OAUTHBEARER.
func (l Login) AccessToken(ctx context.Context) (string, error) {
	request, err := http.NewRequestWithContext(ctx, "POST", l.TokenUrl, strings.NewReader("grant_type=client_credentials"))
	Must(err)
	request.SetBasicAuth(l.Username, l.Password)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var body struct {
		Token string `json:"access_token"`
	}
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Token, err
}
