import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { makeCertificates } from './certificates'
import { read, serving } from './serving'

const directory = mkdtempSync(join(tmpdir(), 'portolan-provider-'))
afterAll(() => rmSync(directory, { recursive: true }))
const tls = makeCertificates(directory)
const authority = { 'certificate-authority-data': btoa(tls.authority) }
const jwt = (exp: number): string => `e30.${Buffer.from(JSON.stringify({ exp })).toString('base64url')}.SECRET`
const token = jwt(4_000_000_000)
writeFileSync(join(directory, 'token'), `${token}\n`)
writeFileSync(join(directory, 'helper.js'), `console.log('${JSON.stringify({ credential: { access_token: token } })}')`)
const helper = { 'cmd-path': process.execPath, 'cmd-args': join(directory, 'helper.js') }
const expired = { 'access-token': 'SECRET', expiry: '2020-01-01T00:00:00Z' }

function countPolicies(user: object, cluster: object = {}): Promise<number> {
  return serving({ tls, token }, async ({ url }) => {
    const parts = { user: { ...user }, cluster: { ...authority, ...cluster } }
    return (await read(url, { directory, kinds: ['TrafficPolicy'], parts })).cluster.trafficPolicies.size
  })
}

test.each([
  ['oidc', 'an id-token', { 'id-token': token }],
  ['gcp', 'a cached token', { 'access-token': token, expiry: '2099-01-01T00:00:00Z' }],
  ['gcp', 'a command', { ...expired, ...helper, 'token-key': '{.credential.access_token}' }],
  ['azure', 'a cached token', { 'access-token': token, 'expires-on': '4000000000' }],
  ['other', 'a token file', { tokenFile: join(directory, 'token') }],
])('auth-provider %s logs in with %s', async (name, _, config) => {
  expect(await countPolicies({ 'auth-provider': { name, config } })).toBe(3)
})

test.each([
  ['oidc', { 'id-token': jwt(1_600_000_000) }, 'its id-token expired at 2020-09-13T12:26:40.000Z'],
  ['azure', { 'access-token': 'SECRET', 'expires-on': '1600000000' }, 'its access-token is missing or expired'],
  ['gcp', { ...expired, ...helper }, 'printed no token at {.access_token}'],
  ['gcp', { ...expired, 'cmd-path': join(directory, 'absent') }, 'absent failed'],
  ['openstack', {}, 'only oidc, gcp and azure are supported'],
])('a failed login by auth-provider %s names its cause and no token', async (name, config, reason) => {
  const message = await countPolicies({ 'auth-provider': { name, config } }).catch(String)
  expect(message).toContain(reason)
  expect(message).not.toContain('SECRET')
})

test('a SOCKS5 proxy carries the requests, and the server’s certificate is still verified', async () => {
  let tunnels = 0
  const proxy = createServer((socket) => {
    socket.on('error', () => socket.destroy())
    socket.once('data', () => {
      socket.write(Buffer.from([5, 0]))
      socket.once('data', (request) => {
        tunnels++
        const there = connect(request.readUInt16BE(request.length - 2), '127.0.0.1', () => {
          socket.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]))
          there.pipe(socket).pipe(there)
        })
        there.on('error', () => socket.destroy())
      })
    })
  })
  await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready))
  onTestFinished(() => void proxy.close())
  const cluster = { 'proxy-url': `socks5://127.0.0.1:${(proxy.address() as AddressInfo).port}` }
  expect(await countPolicies({ token }, cluster)).toBe(3)
  expect(tunnels).toBeGreaterThan(0)
  await expect(countPolicies({ token }, { ...cluster, 'tls-server-name': 'api.example' })).rejects.toThrow(
    'does not match the host name',
  )
})
