#include "tls/tls_context.h"

#include <set>

#include "border.h"

namespace millrace {

// ssl.h, x509_vfy.h.
constexpr uint64_t OP_IGNORE_UNEXPECTED_EOF = 1ULL << 7;
constexpr uint64_t OP_NO_TICKET = 1ULL << 14;
constexpr uint64_t OP_NO_COMPRESSION = 1ULL << 17;
constexpr uint64_t OP_PRIORITIZE_CHACHA = 1ULL << 21;
constexpr uint64_t OP_CIPHER_SERVER_PREFERENCE = 1ULL << 22;
constexpr uint64_t OP_NO_RENEGOTIATION = 1ULL << 30;
constexpr int CTRL_MODE = 33;
constexpr int CTRL_SET_READ_AHEAD = 41;
constexpr int CTRL_SET_SESS_CACHE_MODE = 44;
constexpr int CTRL_CHAIN_CERT = 89;
constexpr int CTRL_SET_DH_AUTO = 118;
constexpr int CTRL_SET_MIN_PROTO_VERSION = 123;
constexpr int CTRL_SET_MAX_PROTO_VERSION = 124;
constexpr long MODE_NO_AUTO_CHAIN = 0x8;
constexpr long MODE_RELEASE_BUFFERS = 0x10;
constexpr int VERIFY_PEER = 1;
constexpr int VERIFY_FAIL_IF_NO_PEER_CERT = 2;
constexpr unsigned long V_FLAG_PARTIAL_CHAIN = 0x80000;
constexpr long TLS_1_2 = 0x303;
constexpr long TLS_1_3 = 0x304;

/** One receive takes up to this much. Only a connection with unread bytes has such a buffer. */
constexpr size_t READ_BUFFER_BYTES = 96 * 1024;
/** Java refuses a handshake message beyond 32 KiB. */
constexpr size_t AUTHORITY_NAMES_BYTES_MAX = 31 * 1024;

/** Calls `use` for each certificate of the PEM text, until it returns false. */
template <typename Use>
static bool for_each_certificate(const std::string& pem, Use use) {
  const OpenSsl& library = openssl();
  Bio* source = library.BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  bool is_used = true;
  while (is_used) {
    X509* certificate = library.PEM_read_bio_X509(source, nullptr, nullptr, nullptr);
    if (certificate == nullptr) break;
    is_used = use(certificate);
    library.X509_free(certificate);
  }
  library.BIO_free(source);
  // The end of the text counts as an error.
  if (is_used) library.ERR_clear_error();
  return is_used;
}

static bool use_identity(SslContext* context, const std::string& chain, const std::string& key_pem) {
  const OpenSsl& library = openssl();
  bool is_first = true;
  const bool has_chain = for_each_certificate(chain, [&](X509* certificate) {
    if (!is_first) return library.SSL_CTX_ctrl(context, CTRL_CHAIN_CERT, 1, certificate) == 1;
    is_first = false;
    return library.SSL_CTX_use_certificate(context, certificate) == 1;
  });
  if (!has_chain) return false;
  Bio* source = library.BIO_new_mem_buf(key_pem.data(), static_cast<int>(key_pem.size()));
  // With an empty password OpenSSL never prompts for one.
  PrivateKey* key = library.PEM_read_bio_PrivateKey(source, nullptr, nullptr, "");
  library.BIO_free(source);
  const bool has_key = key != nullptr && library.SSL_CTX_use_PrivateKey(context, key) == 1;
  library.EVP_PKEY_free(key);
  return has_key;
}

/**
 * A request for a client's certificate names the issuers that are accepted, because Java chooses its key by them. If
 * they do not all fit, it names none, which lets a client offer any key.
 */
static void name_authorities(SslContext* context, const std::string& trusted) {
  const OpenSsl& library = openssl();
  std::set<std::string> names;
  size_t bytes = 0;
  for_each_certificate(trusted, [&](X509* certificate) {
    // A truststore may have a client's own certificate.
    const auto name_of = library.X509_check_ca(certificate) != 0 ? library.X509_get_subject_name : library.X509_get_issuer_name;
    const char* der = nullptr;
    size_t length = 0;
    if (library.X509_NAME_get0_der(name_of(certificate), &der, &length) == 1 && names.emplace(der, length).second) bytes += 2 + length;
    return true;
  });
  if (bytes > AUTHORITY_NAMES_BYTES_MAX) return;
  Stack* list = library.OPENSSL_sk_new_null();
  for (const std::string& name : names) {
    const char* der = name.data();
    library.OPENSSL_sk_push(list, library.d2i_X509_NAME(nullptr, &der, static_cast<long>(name.size())));
  }
  library.SSL_CTX_set_client_CA_list(context, list);
}

static bool configure(SslContext* context, const Napi::Object& options) {
  const OpenSsl& library = openssl();
  const auto text = [&](const char* name) { return text_of(options.Get(name)); };
  const auto version = [&](const char* name) { return text(name) == "TLSv1.3" ? TLS_1_3 : TLS_1_2; };
  library.SSL_CTX_set_options(context, OP_IGNORE_UNEXPECTED_EOF | OP_NO_TICKET | OP_NO_COMPRESSION | OP_PRIORITIZE_CHACHA |
                                           OP_CIPHER_SERVER_PREFERENCE | OP_NO_RENEGOTIATION);
  // No session is resumed, so every connection is judged by today's date and today's truststore.
  library.SSL_CTX_ctrl(context, CTRL_SET_SESS_CACHE_MODE, 0, nullptr);
  library.SSL_CTX_set_num_tickets(context, 0);
  library.SSL_CTX_ctrl(context, CTRL_MODE, MODE_RELEASE_BUFFERS | MODE_NO_AUTO_CHAIN, nullptr);
  library.SSL_CTX_ctrl(context, CTRL_SET_READ_AHEAD, 1, nullptr);
  library.SSL_CTX_set_default_read_buffer_len(context, READ_BUFFER_BYTES);
  library.SSL_CTX_ctrl(context, CTRL_SET_DH_AUTO, 1, nullptr);
  library.SSL_CTX_ctrl(context, CTRL_SET_MIN_PROTO_VERSION, version("minVersion"), nullptr);
  library.SSL_CTX_ctrl(context, CTRL_SET_MAX_PROTO_VERSION, version("maxVersion"), nullptr);

  const std::string peer = text("peerCertificate");
  const int mode = peer == "none" ? 0 : VERIFY_PEER | (peer == "required" ? VERIFY_FAIL_IF_NO_PEER_CERT : 0);
  library.SSL_CTX_set_verify(context, mode, nullptr);
  if (mode != 0) name_authorities(context, text("ca"));
  X509Store* trusted = library.SSL_CTX_get_cert_store(context);
  // As in Java, every certificate of a truststore is trusted, whether it is a root or not.
  library.X509_STORE_set_flags(trusted, V_FLAG_PARTIAL_CHAIN);
  const auto trust = [&](X509* certificate) { return library.X509_STORE_add_cert(trusted, certificate) == 1; };

  const std::string ciphers = text("ciphers12");
  const std::string key = text("key");
  return (ciphers.empty() || library.SSL_CTX_set_cipher_list(context, ciphers.c_str()) == 1) &&
         library.SSL_CTX_set_ciphersuites(context, text("ciphers13").c_str()) == 1 &&
         for_each_certificate(text("ca"), trust) && (key.empty() || use_identity(context, text("cert"), key));
}

TlsContext create_tls_context(const Napi::Object& options, std::string& error) {
  const OpenSsl& library = openssl();
  if (library.missing != nullptr) {
    error = std::string("this build of Node does not export ") + library.missing;
    return nullptr;
  }
  TlsContext context(library.SSL_CTX_new(library.TLS_method()), library.SSL_CTX_free);
  if (context != nullptr && configure(context.get(), options)) return context;
  error = library.take_error();
  return nullptr;
}

}  // namespace millrace
