// The OpenSSL inside Node, which exports it. Its functions are looked up on first use, so that the add-on needs no
// OpenSSL to be built or loaded, and one binary runs on every version of Node. The few parts of version 3's stable
// interface are declared here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace millrace {

struct Ssl;
struct SslContext;
struct SslMethod;
struct Bio;
struct BioMethod;
struct X509;
struct X509Name;
struct X509Store;
struct Stack;
struct PrivateKey;

using SslMessageCallback = void (*)(int is_sent, int version, int type, const void* bytes, size_t length, Ssl*, void*);

#define MILLRACE_OPENSSL_FUNCTIONS(F)                                \
  F(unsigned long, OpenSSL_version_num, ())                          \
  F(unsigned long, ERR_peek_last_error, ())                          \
  F(const char*, ERR_reason_error_string, (unsigned long))           \
  F(void, ERR_clear_error, ())                                       \
  F(BioMethod*, BIO_meth_new, (int, const char*))                    \
  F(int, BIO_meth_set_read, (BioMethod*, int (*)(Bio*, char*, int))) \
  F(int, BIO_meth_set_write, (BioMethod*, int (*)(Bio*, const char*, int))) \
  F(int, BIO_meth_set_ctrl, (BioMethod*, long (*)(Bio*, int, long, void*))) \
  F(Bio*, BIO_new, (const BioMethod*))                               \
  F(Bio*, BIO_new_mem_buf, (const void*, int))                       \
  F(int, BIO_free, (Bio*))                                           \
  F(void, BIO_set_data, (Bio*, void*))                               \
  F(void*, BIO_get_data, (Bio*))                                     \
  F(void, BIO_set_init, (Bio*, int))                                 \
  F(void, BIO_set_flags, (Bio*, int))                                \
  F(void, BIO_clear_flags, (Bio*, int))                              \
  F(X509*, PEM_read_bio_X509, (Bio*, X509**, void*, void*))          \
  F(PrivateKey*, PEM_read_bio_PrivateKey, (Bio*, PrivateKey**, void*, const void*)) \
  F(void, EVP_PKEY_free, (PrivateKey*))                              \
  F(void, X509_free, (X509*))                                        \
  F(int, i2d_X509, (const X509*, uint8_t**))                         \
  F(int, X509_check_ca, (X509*))                                     \
  F(X509Name*, X509_get_subject_name, (const X509*))                 \
  F(X509Name*, X509_get_issuer_name, (const X509*))                  \
  F(int, X509_NAME_get0_der, (const X509Name*, const char**, size_t*)) \
  F(X509Name*, d2i_X509_NAME, (X509Name**, const char**, long))      \
  F(Stack*, OPENSSL_sk_new_null, ())                                 \
  F(int, OPENSSL_sk_push, (Stack*, const void*))                     \
  F(int, X509_STORE_add_cert, (X509Store*, X509*))                   \
  F(int, X509_STORE_set_flags, (X509Store*, unsigned long))          \
  F(const char*, X509_verify_cert_error_string, (long))              \
  F(const SslMethod*, TLS_method, ())                                \
  F(SslContext*, SSL_CTX_new, (const SslMethod*))                    \
  F(void, SSL_CTX_free, (SslContext*))                               \
  F(long, SSL_CTX_ctrl, (SslContext*, int, long, void*))             \
  F(uint64_t, SSL_CTX_set_options, (SslContext*, uint64_t))          \
  F(int, SSL_CTX_set_num_tickets, (SslContext*, size_t))             \
  F(int, SSL_CTX_set_cipher_list, (SslContext*, const char*))        \
  F(int, SSL_CTX_set_ciphersuites, (SslContext*, const char*))       \
  F(int, SSL_CTX_use_certificate, (SslContext*, X509*))              \
  F(int, SSL_CTX_use_PrivateKey, (SslContext*, PrivateKey*))         \
  F(X509Store*, SSL_CTX_get_cert_store, (const SslContext*))         \
  F(void, SSL_CTX_set_client_CA_list, (SslContext*, Stack*))         \
  F(void, SSL_CTX_set_verify, (SslContext*, int, void*))             \
  F(void, SSL_CTX_set_default_read_buffer_len, (SslContext*, size_t)) \
  F(Ssl*, SSL_new, (SslContext*))                                    \
  F(void, SSL_free, (Ssl*))                                          \
  F(long, SSL_ctrl, (Ssl*, int, long, void*))                        \
  F(void, SSL_set_bio, (Ssl*, Bio*, Bio*))                           \
  F(void, SSL_set_msg_callback, (Ssl*, SslMessageCallback))          \
  F(int, SSL_set1_host, (Ssl*, const char*))                         \
  F(void, SSL_set_accept_state, (Ssl*))                              \
  F(void, SSL_set_connect_state, (Ssl*))                             \
  F(int, SSL_do_handshake, (Ssl*))                                   \
  F(int, SSL_read, (Ssl*, void*, int))                               \
  F(int, SSL_write, (Ssl*, const void*, int))                        \
  F(int, SSL_has_pending, (const Ssl*))                              \
  F(int, SSL_shutdown, (Ssl*))                                       \
  F(int, SSL_get_error, (const Ssl*, int))                           \
  F(long, SSL_get_verify_result, (const Ssl*))                       \
  F(X509*, SSL_get0_peer_certificate, (const Ssl*))

struct OpenSsl {
#define MILLRACE_DECLARE(Result, name, parameters) Result(*name) parameters = nullptr;
  MILLRACE_OPENSSL_FUNCTIONS(MILLRACE_DECLARE)
#undef MILLRACE_DECLARE

  /** The first function that this Node lacks, or null. Nothing else may be used unless it is null. */
  const char* missing = nullptr;

  /**
   * Returns the reason of this thread's last error, and clears its errors: Node shares the queue, and would report them
   * as its own.
   */
  std::string take_error() const;
};

const OpenSsl& openssl();

}  // namespace millrace
