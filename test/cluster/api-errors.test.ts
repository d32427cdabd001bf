import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dump } from 'js-yaml'
import { afterAll, describe, expect, test } from 'vitest'
import type { RequestLimits } from '../../src/sources/cluster/request'
import { type ApiServer, type ApiServerOptions, startApiServer } from './api-server'
import { makeCertificates } from './certificates'
import { configOf, run, writeConfig } from './kubeconfig'
import { answering, policies, type Read, read as readServer, serving } from './serving'

const directory = mkdtempSync(join(tmpdir(), 'portolan-refusals-'))
afterAll(() => rmSync(directory, { recursive: true }))

const packet = ['--src', '10.0.0.1', '--dst', '10.0.0.2', '--proto', 'tcp', '--dport', '80']
const explain = ['policy', 'explain', '--policy', 'tenant/web', ...packet]

function read(server: ApiServer, kinds: readonly string[], limits: Partial<RequestLimits> = {}): Promise<Read> {
  return readServer(server.url, { directory, kinds, limits })
}

describe('paginated lists', () => {
  test('a list whose continue token repeats is abandoned and reported', async () => {
    const body = { kind: 'List', metadata: { continue: 'again' }, items: [] }
    await serving({ meddle: answering(/limit=/, 200, body) }, async (server) => {
      const { unread } = await read(server, ['NetworkPolicy'])
      expect(unread[0]?.finding.message).toMatch(/the server repeats a continue token/)
    })
  })
})

describe('an overloaded server', () => {
  test('a request to an overloaded server is retried after its Retry-After time', async () => {
    const meddle = answering(/limit=/, 429, { kind: 'Status' }, { headers: { 'retry-after': '2' }, times: 2 })
    await serving({ meddle }, async (server) => {
      const { unread, pauses } = await read(server, ['NetworkPolicy'])
      expect(unread).toEqual([])
      expect(pauses).toEqual([2000, 2000])
    })
  })

  test('a request is tried four times with backoff, and then reported', async () => {
    await serving({ meddle: answering(/limit=/, 503, 'busy') }, async (server) => {
      const { unread, pauses } = await read(server, ['NetworkPolicy'])
      expect(unread[0]?.finding.message).toMatch(/the server returned 503 with text\/html$/)
      expect(pauses).toEqual([500, 1000, 2000])
      expect(server.requests.filter((one) => one.includes('limit=')).length).toBe(4)
    })
  })

  test('a request is not retried if Retry-After is an hour', async () => {
    const meddle = answering(/limit=/, 429, {}, { headers: { 'retry-after': '3600' } })
    await serving({ meddle }, async (server) => {
      const { unread, pauses } = await read(server, ['NetworkPolicy'])
      expect([unread.length, pauses]).toEqual([1, []])
    })
  })

  test('a request is abandoned if the response is silent, endless or too large', async () => {
    const limits = { connectMilliseconds: 150, idleMilliseconds: 150, totalMilliseconds: 400, maxBytes: 100_000 }
    const silent: ApiServerOptions['meddle'] = ({ url = '' }) => url.includes('limit=')
    const endless: ApiServerOptions['meddle'] = ({ url = '' }, response) => {
      if (!url.includes('limit=')) return false
      response.writeHead(200, { 'content-type': 'application/json' })
      const timer = setInterval(() => response.write(' '), 40)
      response.on('close', () => clearInterval(timer))
      return true
    }
    const large = answering(/limit=/, 200, { items: 'x'.repeat(200_000) })
    const facts = [
      /no data arrived for 0.15 s$/,
      /the response did not finish in 0.4 s$/,
      /the response is larger than 0 MB$/,
    ]
    for (const [index, meddle] of [silent, endless, large].entries()) {
      await serving({ meddle }, async (server) => {
        const { unread } = await read(server, ['NetworkPolicy'], limits)
        expect(unread[0]?.finding.message).toMatch(facts[index] ?? /never/)
      })
    }
  })

  test('a request is retried if the response is interrupted', async () => {
    let count = 0
    const meddle: ApiServerOptions['meddle'] = ({ url = '' }, response) => {
      if (!url.includes('limit=') || count++ > 0) return false
      response.writeHead(200, { 'content-type': 'application/json', 'content-length': '5000' })
      response.write('{"items":[')
      setTimeout(() => response.destroy(), 30)
      return true
    }
    await serving({ objects: policies(3), meddle }, async (server) => {
      const { cluster, unread, pauses } = await read(server, ['NetworkPolicy'])
      expect([cluster.networkPolicies.size, unread.length, pauses]).toEqual([3, 0, [500]])
    })
  })
})

describe('an authenticating proxy in front of the API server', () => {
  test('the proxy receives basic authentication and impersonation headers', async () => {
    const made = makeCertificates(mkdtempSync(join(directory, 'proxy-')))
    const base64 = (text: string) => Buffer.from(text).toString('base64')
    const seen: IncomingHttpHeaders[] = []
    const server = await startApiServer({
      objects: [],
      tls: made,
      token: 'nobody’s',
      meddle: ({ headers }) => {
        seen.push(headers)
        return false
      },
    })
    const user = { username: 'jane', password: 'pass', as: 'system:viewer', 'as-groups': ['a', 'b'], 'as-uid': '7' }
    const kubeconfig = writeConfig(directory, {
      server: server.url,
      cluster: { 'certificate-authority-data': base64(made.authority) },
      user: { ...user, 'as-user-extra': { 'why/so': ['x'], 'a(b)%é': ['grün'] } },
    })
    await run([...explain, '--kubeconfig', kubeconfig])
    await server.close()
    expect(seen[0]).toMatchObject({
      authorization: `Basic ${base64('jane:pass')}`,
      'impersonate-user': 'system:viewer',
      'impersonate-group': 'a, b',
      'impersonate-uid': '7',
      'impersonate-extra-why%2fso': 'x',
      'impersonate-extra-a%28b%29%25%c3%a9': Buffer.from('grün').toString('latin1'),
    })
  })

  test('a server URL with a path prefix is used for every request', async () => {
    const asked: string[] = []
    const server = createServer(({ url = '' }, response) => {
      asked.push(url)
      response.writeHead(200, { 'content-type': 'application/json' })
      response.end(JSON.stringify({ groups: [] }))
    })
    await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready))
    const { port } = server.address() as AddressInfo
    const parts = { server: `http://127.0.0.1:${port}/k8s/clusters/c-1/` }
    await run([...explain, '--kubeconfig', writeConfig(directory, parts)])
    server.close()
    expect(asked).toEqual(['/k8s/clusters/c-1/apis'])
  })

  test('a proxy that requires a client certificate is reported', async () => {
    await serving({ tls: makeCertificates(mkdtempSync(join(directory, 'proxy-'))) }, async ({ url }) => {
      const kubeconfig = writeConfig(directory, { server: url, cluster: { 'insecure-skip-tls-verify': true } })
      expect((await run([...explain, '--kubeconfig', kubeconfig])).err).toMatch(
        /requires a valid client certificate|closed the connection/,
      )
    })
  })
})

describe('one-line errors', () => {
  const token = 'SECRET-0123456789'

  async function refusal(config: object): Promise<string> {
    const path = join(directory, 'refused')
    writeFileSync(path, dump(config))
    const ran = await run([...explain, '--kubeconfig', path])
    expect(ran).toMatchObject({ code: 2, out: '' })
    expect(ran.err).toMatch(/^(?:reading cluster [^\n]+\n)*portolan: [^\n]+; [^\n]+\n$/)
    expect(ran.err).not.toMatch(/SECRET|bug in Portolan/)
    return ran.err
  }

  const to = (server: string, parts: object = {}): Promise<string> =>
    refusal(configOf({ server, user: { token }, ...parts }))

  async function listening(
    answer: (url: string) => {
      readonly status: number
      readonly headers?: Record<string, string>
      readonly body: string
    },
  ): Promise<{ readonly url: string; readonly close: () => void }> {
    const server = createServer(({ url = '' }, response) => {
      const { status, headers, body } = answer(url)
      response.writeHead(status, headers)
      response.end(body)
    })
    await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready))
    return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close() }
  }

  test('a token that the server repeats in its error is redacted', async () => {
    const tls = makeCertificates(mkdtempSync(join(directory, 'known-')))
    const cluster = { 'certificate-authority-data': Buffer.from(tls.authority).toString('base64') }
    const meddle = answering(/./, 401, { kind: 'Status', message: `token ${token} is old` })
    await serving({ tls, token: 'another', meddle }, async ({ url }) => {
      expect(await to(url, { cluster })).toMatch(/token … is old/)
    })
  })

  test('reports an unreachable server and an unknown host name', async () => {
    expect(await to('https://127.0.0.1:1')).toMatch(
      /is unavailable: connection refused \(ECONNREFUSED\); check that it is running, and the server URL in the kubeconfig/,
    )
    expect(await to(`https://${'label-too-long-to-be-sent-'.repeat(3)}x.invalid`)).toMatch(
      /is unavailable: (?:host not found|temporary DNS failure) \((?:ENOTFOUND|EAI_AGAIN)\)/,
    )
  })

  test('reports a server that is not an API server', async () => {
    const page = await listening(() => ({
      status: 200,
      headers: { 'content-type': 'text/html' },
      body: '<html>hello</html>',
    }))
    expect(await to(page.url)).toMatch(
      /is not a Kubernetes API server: the response is text\/html, not JSON; check server/,
    )
    page.close()
    const away = await listening(() => ({ status: 302, headers: { location: 'https://login.example' }, body: '' }))
    expect(await to(away.url)).toMatch(/is not a Kubernetes API server: the server returned 302, a redirect/)
    away.close()
    const other = await listening(() => ({
      status: 200,
      headers: { 'content-type': 'application/json' },
      body: '{"hello":1}',
    }))
    expect(await to(other.url)).toMatch(/the response to \/apis is not a list of API groups/)
    other.close()
    const none = await listening(() => ({ status: 404, body: 'not here' }))
    expect(await to(none.url)).toMatch(/is not a Kubernetes API server: the server returned 404/)
    none.close()
  })

  test('reports an untrusted certificate, plain HTTP to a TLS server, and HTTPS to a plain server', async () => {
    const place = mkdtempSync(join(directory, 'tls-'))
    const tls = makeCertificates(place)
    await serving({ tls, token }, async ({ url }) => {
      expect(await to(url)).toMatch(/is not trusted: its certificate is not signed by the CA in the kubeconfig/)
      expect(await to(url.replace('https:', 'http:'))).toMatch(
        /is unavailable: it closed the connection \(ECONNRESET\); write https:\/\/ before server in the kubeconfig/,
      )
    })
    await serving({ token }, async ({ url }) => {
      expect(await to(url.replace('http:', 'https:'))).toMatch(
        /is not trusted: it does not use TLS \((?:EPROTO|ERR_SSL_\w+)\)/,
      )
    })
  })

  const good = configOf({ server: 'https://127.0.0.1:1', user: { token } }) as Record<string, unknown>
  test.each<[string, object, RegExp]>([
    [
      'no current context',
      { ...good, 'current-context': '' },
      /has no current context: there are test; select one with --context/,
    ],
    [
      'a current context that does not exist',
      { ...good, 'current-context': 'x' },
      /the current context of \S+ is "x", which it does not have: there are test/,
    ],
    [
      'a reference to a missing cluster',
      { ...good, clusters: [] },
      /context "test" names cluster "c", which \S+ does not have; fix it/,
    ],
    [
      'a reference to a missing user',
      { ...good, users: [] },
      /context "test" names user "u", which \S+ does not have; fix it/,
    ],
    ['an entry without a name', { ...good, users: [{ user: {} }] }, /is not a kubeconfig: users\[0\] has no name/],
    ['clusters as a map', { ...good, clusters: { c: {} } }, /clusters is a map instead of a list/],
    ['the kind Service', { apiVersion: 'v1', kind: 'Service' }, /it is a Service, not a kubeconfig/],
    ['an empty kind, which counts as none', { ...configOf({ server: '' }), kind: '' }, /has no server/],
    ['no server', configOf({ server: '' }), /cluster "c" of context test has no server/],
    [
      'an ftp server URL',
      configOf({ server: 'ftp://127.0.0.1' }),
      /has the server scheme ftp, which is neither http nor https/,
    ],
    [
      'a password in the server URL',
      configOf({ server: `https://u:${token}@127.0.0.1` }),
      /has a server with a password in it/,
    ],
    [
      'a token that is a number',
      configOf({ server: 'https://127.0.0.1', user: { token: 12345 } }),
      /token of the kubeconfig is a number, but must be a string/,
    ],
    [
      'a certificate without its key',
      configOf({ server: 'https://127.0.0.1', user: { 'client-certificate-data': 'aaaa' } }),
      /has a client certificate and no client key/,
    ],
    [
      'certificates that are not PEM',
      configOf({ server: 'https://127.0.0.1', cluster: { 'certificate-authority-data': 'aaaa' } }),
      /cannot be used: they are not in PEM format/,
    ],
    [
      'a key file that does not exist',
      configOf({ server: 'https://127.0.0.1', user: { 'client-certificate': 'x.crt', 'client-key': 'x.key' } }),
      /x\.crt, the client-certificate of "u" in the kubeconfig, does not exist/,
    ],
    [
      'an ftp proxy URL',
      configOf({ server: 'https://127.0.0.1', cluster: { 'proxy-url': `ftp://u:${token}@p` } }),
      /is not an http, https or socks5 proxy; use/,
    ],
    [
      'a plugin without a command',
      configOf({ server: 'https://127.0.0.1', user: { exec: {} } }),
      /user "u" of the kubeconfig cannot be used: exec has no command/,
    ],
  ])('reports a kubeconfig with %s', async (_, config, sentence) => {
    expect(await refusal(config)).toMatch(sentence)
  })

  test('reports a kubeconfig that is truncated inside a token', async () => {
    const path = join(directory, 'cut')
    writeFileSync(path, `users:\n- name: u\n  user:\n    token: "${token}\nclusters: [`)
    const { err, code } = await run([...explain, '--kubeconfig', path])
    expect(err).toMatch(
      /^portolan: \S+ is not a kubeconfig: it is not valid YAML: line \d+ cannot be read; compare kubectl config view --raw\n$/,
    )
    expect([code, err.includes('SECRET')]).toEqual([2, false])
  })

  test('reports an unknown context, and --from combined with --kubeconfig', async () => {
    const kubeconfig = writeConfig(directory, { server: 'https://127.0.0.1:1' })
    expect((await run([...explain, '--kubeconfig', kubeconfig, '--context', 'prod'])).err).toMatch(
      /^portolan: no context is named "prod" in \S+: there are test; select one with --context\n$/,
    )
    expect(await run([...explain, '--kubeconfig', kubeconfig, '--from', 'samples/traffic-policy'])).toEqual({
      code: 2,
      out: '',
      err: 'portolan: --from cannot be combined with --kubeconfig; use files or a cluster\n',
    })
  })
})
