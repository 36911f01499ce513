// Sends an HTTP or HTTPS request, by default to loopback. Unlike `fetch`, it lets a test set the Host header and trust
// an authority.
import { type IncomingHttpHeaders, request as plainRequest } from 'node:http'
import { type RequestOptions as NodeOptions, request as tlsRequest } from 'node:https'

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

export interface RequestOptions
  extends Pick<
    NodeOptions,
    'host' | 'servername' | 'rejectUnauthorized' | 'signal' | 'method' | 'agent' | 'localAddress' | 'key' | 'cert'
  > {
  readonly headers?: Readonly<Record<string, string>>
  /** With a body the request is a POST by default. */
  readonly body?: string
  /** With an authority the request is HTTPS. */
  readonly ca?: string
}

export function bearer(token: string): Record<string, string> {
  return { authorization: `Bearer ${token}` }
}

export function send(
  port: number,
  path: string,
  { headers = {}, body, ca, ...rest }: RequestOptions = {},
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port,
      path,
      method: body === undefined ? 'GET' : 'POST',
      headers,
      agent: false,
      ...rest,
    }
    const request = ca === undefined ? plainRequest(options) : tlsRequest({ ...options, ca })
    request.on('error', reject).end(body)
    request.on('response', async (response) => {
      const text = Buffer.concat(await response.toArray()).toString()
      resolve({ status: response.statusCode!, headers: response.headers, text })
    })
  })
}

/** Returns the header that logs in with the token of a URL that a node has printed. */
export function bearerOfUrl(consoleUrl: string): Record<string, string> {
  return bearer(new URL(consoleUrl).hash.replace('#token=', ''))
}
