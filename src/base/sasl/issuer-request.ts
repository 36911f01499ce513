// Sends one HTTP request to the issuer of bearer tokens.
import type { RequestOptions } from 'node:https'
import type { TlsSettings } from '../config/security/security-settings.ts'
import { sendHttp } from '../http/client.ts'
import { contextOptionsOf } from '../native/node-tls-options.ts'
import { loadTlsOptions } from '../tls/options.ts'

const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/

export interface IssuerRequest {
  readonly tls: TlsSettings | undefined
  readonly timeoutMs: number
  readonly bytesMax: number
  /** With it the request is a POST. */
  readonly form?: { readonly fields: Record<string, string>; readonly authorization: string }
}

/** Rejects with an error that names the cause, and never quotes the URL. */
export async function askIssuer(
  url: URL,
  { tls, timeoutMs, bytesMax, form }: IssuerRequest,
): Promise<{ status: number; text: string }> {
  const headers = {
    accept: 'application/json',
    'user-agent': 'millrace',
    connection: 'close',
    ...(form && { authorization: form.authorization, 'content-type': 'application/x-www-form-urlencoded' }),
  }
  try {
    const { status, bytes } = await sendHttp(url, {
      method: form ? 'POST' : 'GET',
      headers,
      body: form && `${new URLSearchParams(form.fields)}`,
      timeoutMs,
      responseBytesMax: bytesMax,
      ...(url.protocol === 'https:' && tls && optionsOf(tls)),
    })
    return { status, text: new TextDecoder().decode(bytes) }
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    const remedy = UNTRUSTED.test(code) ? ': name its authority with ssl.truststore.location in the JAAS text' : ''
    throw new Error(message + remedy)
  }
}

/** The stores are read for each request, so that renewed ones take effect. */
function optionsOf(tls: TlsSettings): RequestOptions {
  return {
    ...contextOptionsOf(loadTlsOptions(tls, 'client')),
    rejectUnauthorized: true,
    // Node's default includes NODE_EXTRA_CA_CERTS.
    ...(tls.truststore === null && { ca: undefined }),
    ...(!tls.checksHostName && { checkServerIdentity: () => undefined }),
  }
}
