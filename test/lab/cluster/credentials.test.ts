/** Kubeconfig credentials, TLS settings and proxies against the real API server. */
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { chooseCluster } from '../../../src/sources/cluster-config'
import { readExecPlugin, runExecPlugin } from '../../../src/sources/cluster-exec'
import { readLiveCluster } from '../../../src/sources/cluster-read'
import { run, writeConfig } from '../../cluster/kubeconfig'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import { sampleCluster } from './sample-cluster'

const explain = ['policy', 'explain', '--policy', 'tenant/web', '--src', '10.0.0.1', '--dst', '10.0.0.2']
const packet = ['--proto', 'tcp', '--dport', '80', '--path', 'Private']
const answer = /^policy +tenant\/web\npath +Private\nverdict +allow\n/

let lab: Lab
let folder: string
let token: string

const base64 = (name: string) => readFileSync(join(folder, name), 'base64')
const authority = () => ({ 'certificate-authority-data': base64('server.crt') })

function ask(user: object, cluster: object = {}) {
  const parts = { server: lab.server, cluster: { ...authority(), ...cluster }, user: { ...user } }
  return run([...explain, ...packet, '--kubeconfig', writeConfig(folder, parts)])
}

describeLab('credentials', () => {
  beforeAll(async () => {
    lab = await startLab({ controllers: false })
    ;({ directory: folder, token } = lab)
    await sampleCluster(lab).load('samples/traffic-policy')
  })
  afterAll(() => lab?.stop())

  test('a client certificate, as data and as files beside the kubeconfig', async () => {
    const issue = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout client.key
      -out client.crt -CA server.crt -CAkey server.key -subj /O=system:masters/CN=client`
    await lab.hub.run(issue.split(/\s+/), { cwd: folder })
    const data = { 'client-certificate-data': base64('client.crt'), 'client-key-data': base64('client.key') }
    expect((await ask(data)).out).toMatch(answer)
    const files = { 'client-certificate': 'client.crt', 'client-key': 'client.key' }
    const own = { 'certificate-authority-data': undefined, 'certificate-authority': 'server.crt' }
    expect((await ask(files, own)).out).toMatch(answer)
    expect(await ask({})).toMatchObject({ code: 2, err: expect.stringContaining('log in') })
    const mixed = { ...data, 'client-key-data': base64('server.key') }
    expect((await ask(mixed)).err).toMatch(/the client key does not match the client certificate/)
  })

  test('a token, and a token in a file that ends in a line break', async () => {
    expect((await ask({ token })).out).toMatch(answer)
    writeFileSync(join(folder, 'token'), `${token}\n`)
    expect((await ask({ tokenFile: 'token' })).out).toMatch(answer)
  })

  test('the token of an OIDC auth provider', async () => {
    const config = { 'id-token': token, 'client-id': 'x', 'idp-issuer-url': 'https://127.0.0.1:1' }
    expect((await ask({ 'auth-provider': { name: 'oidc', config } })).out).toMatch(answer)
    const broken = await ask({ 'auth-provider': { name: 'oidc', config: { 'id-token': 'SECRET' } } })
    expect(broken).toMatchObject({ code: 2, err: expect.stringMatching(/log in|auth-provider oidc/) })
    expect(broken.err).not.toContain('SECRET')
  })

  test('a server that is not checked, where the kubeconfig says so', async () => {
    const cluster = { 'certificate-authority-data': undefined, 'insecure-skip-tls-verify': true }
    expect((await ask({ token }, cluster)).out).toMatch(answer)
  })

  test('a credential plugin, beside the kubeconfig, that is told of the cluster', async () => {
    const told = join(folder, 'told.json')
    writePlugin(
      'plugin',
      `require('fs').writeFileSync(${JSON.stringify(told)}, process.env.KUBERNETES_EXEC_INFO)
      console.error('hello from the plugin')
      console.log(JSON.stringify({ apiVersion: 'client.authentication.k8s.io/v1', kind: 'ExecCredential', status: { token: process.env.WHICH } }))`,
    )
    const exec = { ...pluginOf('./plugin'), env: [{ name: 'WHICH', value: token }], provideClusterInfo: true }
    const ran = await ask({ exec })
    expect(ran.out).toMatch(answer)
    expect(ran.err).toMatch(/plugin: hello from the plugin\n/)
    const { spec } = JSON.parse(readFileSync(told, 'utf8'))
    expect(spec).toMatchObject({ interactive: false, cluster: { server: lab.server } })
  })

  test.each([
    ['exits', 'process.exit(3)', /plugin \S+bad of user "u" exited with status 3; log in with it again/],
    ['prints no credential', "console.log('SECRET')", /printed no ExecCredential with a status; run it by hand/],
    [
      'speaks another version',
      `console.log(JSON.stringify({apiVersion:'v9',kind:'ExecCredential',status:{token:'SECRET'}}))`,
      /returned v9, but the kubeconfig requests client.authentication.k8s.io\/v1; set/,
    ],
  ])('a plugin that %s is told, without what it printed', async (_, script, sentence) => {
    writePlugin('bad', script)
    const ran = await ask({ exec: pluginOf('./bad') })
    expect(ran).toMatchObject({ code: 2, out: '' })
    expect(ran.err).toMatch(sentence)
    expect(ran.err).not.toContain('SECRET')
  })

  test('a plugin that never ends is ended, though a child of it holds its output', async () => {
    writePlugin(
      'slow',
      `require('child_process').spawn('sleep', ['20'], { stdio: ['ignore', 'inherit', 'inherit'] }); setInterval(() => 0, 1000)`,
    )
    const plugin = readExecPlugin({ name: 'u', folder, fields: { exec: pluginOf('./slow') } })
    if (plugin === undefined) throw new Error('there is no plugin')
    const running = runExecPlugin(plugin, {
      environment: process.env,
      say: () => undefined,
      cluster: {},
      authority: '',
      proxyUrl: '',
      patienceMilliseconds: 600,
    })
    await expect(running).rejects.toThrow(/slow of user "u" timed out after 0\.6 s; run it by hand to see why/)
  }, 15_000)

  test('a token that no header takes is refused, and not repeated', async () => {
    const { err, code } = await ask({ token: `${token}\nX-Injected: 1` })
    expect(err).toBe(
      'portolan: the token of user "u" contains a character that is invalid in an HTTP header; correct it, or log in again\n',
    )
    expect(code).toBe(2)
  })

  test('a plugin that is not installed is told with its hint', async () => {
    const exec = { ...pluginOf('no-such-plugin'), installHint: 'get it from the handbook\nsecond line' }
    expect((await ask({ exec })).err).toBe(
      'portolan: the credential plugin no-such-plugin of user "u" is not installed; get it from the handbook\n',
    )
  })

  test('a proxy of the kubeconfig carries every question', async () => {
    const asked: string[] = []
    const proxy = createServer()
    proxy.on('connect', ({ url = '' }, socket) => {
      asked.push(url)
      const [host = '', port = ''] = url.split(':')
      const there = connect(Number(port), host, () => socket.write('HTTP/1.1 200 OK\r\n\r\n'))
      there.pipe(socket).pipe(there)
      for (const one of [there, socket]) one.on('error', () => one.destroy())
    })
    await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready))
    const { port } = proxy.address() as AddressInfo
    const ran = await ask({ token }, { 'proxy-url': `http://127.0.0.1:${port}` })
    proxy.close()
    expect(ran.out).toMatch(answer)
    expect(asked).toContain(lab.server.replace('https://', ''))
  })

  test('a proxy that is not there, or lets nobody through, is told as such', async () => {
    const gone = await ask({ token }, { 'proxy-url': 'http://127.0.0.1:1' })
    expect(gone.err).toMatch(/connection refused \(ECONNREFUSED\), through the proxy 127\.0\.0\.1:1; check/)
    const proxy = createServer()
    proxy.on('connect', (_, socket) => socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n'))
    await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready))
    const { port } = proxy.address() as AddressInfo
    const refused = await ask({ token }, { 'proxy-url': `http://jane:SECRET@127.0.0.1:${port}` })
    proxy.close()
    expect(refused.err).toContain(`the proxy 127.0.0.1:${port} returned 407;`)
    expect(refused.err).not.toContain('SECRET')
  })

  test('tls-server-name selects the name that the certificate must have', async () => {
    expect((await ask({ token }, { 'tls-server-name': 'kubernetes' })).out).toMatch(answer)
    expect((await ask({ token }, { 'tls-server-name': 'api.example' })).err).toMatch(/is not trusted/)
  })

  test('in a pod it is the cluster of the pod, as its service account', async () => {
    const account = mkdtempSync(join(folder, 'account-'))
    writeFileSync(join(account, 'token'), `${token}\n`)
    writeFileSync(join(account, 'ca.crt'), readFileSync(lab.caFile))
    writeFileSync(join(account, 'namespace'), 'tenant\n')
    const environment = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: new URL(lab.server).port }
    const chosen = await chooseCluster({}, environment, account)
    expect(chosen).toMatchObject({ context: 'in-cluster', namespace: 'tenant' })
    if (chosen === undefined) return
    const { cluster } = await readLiveCluster(
      chosen,
      { kinds: ['TrafficPolicy'] },
      { environment: {}, say: () => undefined },
    )
    expect([...cluster.trafficPolicies.keys()]).toEqual(['tenant/egress', 'tenant/to-resolver', 'tenant/web'])
    expect(await chooseCluster({}, {}, account)).toBe(undefined)
  })

  test('a bare name is in the namespace of the context, unless -n says where', async () => {
    const kubeconfig = writeConfig(folder, {
      server: lab.server,
      cluster: authority(),
      user: { token },
      namespace: 'tenant',
    })
    const words = ['policy', 'explain', '--policy', 'web', '--src', '10.0.0.1', '--dst', '10.0.0.2', ...packet]
    expect((await run([...words, '--kubeconfig', kubeconfig])).out).toMatch(answer)
    expect((await run([...words, '--kubeconfig', kubeconfig, '-n', 'other'])).err).toMatch(
      /no TrafficPolicy is named "other\/web": the input has none/,
    )
  })
})

function pluginOf(command: string): object {
  return { apiVersion: 'client.authentication.k8s.io/v1', command, interactiveMode: 'Never' }
}

function writePlugin(name: string, script: string): void {
  const path = join(folder, name)
  writeFileSync(path, `#!${process.execPath}\n${script}\n`)
  chmodSync(path, 0o755)
}
