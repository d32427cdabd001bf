import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { chromiumPath } from '../browser/chromium'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { expectAnswersOfCli } from './incidents/browse'
import { threeTiers } from './incidents/chain'
import { twoNodes, unusualEntrance } from './incidents/hops'
import { images } from './incidents/images'
import { type IncidentLab, startIncidentLab } from './incidents/incident-lab'
import { deadZone, healthyShop, incidents } from './incidents/incidents'

describeLab('incidents in real containers, with only a kubeconfig', () => {
  let lab: IncidentLab
  const roles = { view: '', edit: '' }
  const patience = { timeout: 170_000, interval: 2000 }

  /** Returns the exit status and the output, on one line. */
  async function run(kubeconfig: string, ...words: readonly string[]): Promise<string> {
    const started = spawn(`${lab.bin}/portolan`, [...words, '--kubeconfig', kubeconfig], { env: { NO_COLOR: '1' } })
    const [out, err, [code]] = await Promise.all([text(started.stdout), text(started.stderr), once(started, 'close')])
    return `${code} ${out} ${err}`.replaceAll(/\s+/g, ' ')
  }

  beforeAll(async () => {
    lab = await startIncidentLab({ corefile: deadZone })
    await lab.apply([...healthyShop(), ...incidents(), ...threeTiers(), ...twoNodes(), ...unusualEntrance()])
    roles.view = await lab.kubeconfigWithRole('view')
    roles.edit = await lab.kubeconfigWithRole('edit')
    const ready = ['-n', 'shop', 'wait', '--for=condition=Ready', 'pods', '--all', '--timeout=10s']
    await eventually('the shop', async () => (await lab.kubectl(ready)).trim().split('\n').length === 10, 280_000)
  }, 900_000)
  afterAll(() => lab?.stop())

  test('a healthy application is quiet as soon as it is ready, although it logged errors while it started', async () => {
    expect(await run(roles.view, 'check', '-n', 'shop')).toMatch(/^0 OK No problems .* Logs read: \d+ of 11 pods/)
  })

  test('check names each cause that a log or the kubelet shows, with the role view', async () => {
    const causes = [
      'old-name/client calls ledger-v1, but Service old-name/ledger-v1 does not exist',
      'other-port/client is refused by Service other-port/search',
      'expired/client rejects the certificate of a server (probably Service expired/vault), which has expired',
      'plain/reports uses TLS, but Service plain/rates does not',
      'is at its connection limit',
      'a server (probably Service password/cache), which rejects its login',
      'cannot resolve erp.corp.test, because the DNS server 192.168.77.99 fails or does not answer',
      'in-use/mail keeps exiting: it cannot listen on port 8080, which is already in use',
      "it logged > KeyError: 'REGION'",
      'Liveness probe failed on port 8081',
      'no-secret/pay cannot start container pay: secret "pay-db" not found',
    ]
    const missing = new Set(causes)
    const stillMissing = async (): Promise<readonly string[]> => {
      const output = await run(roles.view, 'check')
      expect(output).not.toContain('hunter2')
      for (const cause of missing) if (output.includes(cause)) missing.delete(cause)
      return [...missing]
    }
    await expect.poll(stillMissing, patience).toEqual([])
  })

  test('the piped log of a proxy has the stopped database behind it as a candidate', async () => {
    const log = (): Promise<string> => lab.kubectl(['-n', 'tiers', 'logs', 'front-0', '--tail=4'])
    await expect.poll(log, patience).toMatch(/^(?:.*" 200 .*\n?){4}$/)
    await lab.kubectl(['-n', 'tiers', 'scale', 'statefulset/db', '--replicas=0'])
    const explain = async (): Promise<string> => {
      const options = { input: await log(), encoding: 'utf8', env: {} } as const
      const { status, stdout } = spawnSync(`${lab.bin}/portolan`, ['explain', '-', '--kubeconfig', roles.view], options)
      return `${status} ${stdout}`.replaceAll(/\s+/g, ' ')
    }
    await expect
      .poll(explain, patience)
      .toMatch(/^1 Error 4 times > .* FAIL .* no cause is proven.* Candidates.* tiers\/db: it is scaled to zero/)
  }, 360_000)

  test.skipIf(chromiumPath === undefined)(
    'the web UI has the headline of the CLI, and no other site can read it',
    () => expectAnswersOfCli(roles.view),
    400_000,
  )

  test('an error line leads to the workload that logged it', async () => {
    await expect
      .poll(() => run(roles.view, 'explain', 'Error: getaddrinfo ENOTFOUND ledger-v1'), patience)
      .toMatch(/^1 FAIL old-name\/client cannot reach .* Fix .* did you mean ledger\?/)
  })

  test.each([
    [
      ['read-only/client', 'read-only/cache'],
      /^0 WARN .* pod read-only\/client-0 keeps logging an error.* Seen .* READONLY/,
    ],
    [
      ["error: READONLY You can't write against a read only replica."],
      /^3 UNKNOWN read-only\/client: .* no cause is proven.* > .*READONLY/,
    ],
  ])('an error that is not about the connection is quoted: %j', async (words, pattern) => {
    await expect.poll(() => run(roles.view, 'explain', ...words), patience).toMatch(pattern)
  })

  test.each([
    ['https://web.example.com/', /^0 OK .* ✓ tls certificate for web.example.com.* ✓ response .* HTTP 200/],
    ['shop/static', /^0 OK .* ✓ response .* HTTP 404/],
    ['shop/orders shop/cache', /^0 OK .* Sent - a TCP connection for port 6379(?!.*GET)/],
    ['shop/small http://web/', /^0 OK .* from pod shop\/small-0 on \S+ to \S+ by exec/],
    ['shop/client http://web/', /^0 OK .* from pod shop\/client-0 on \S+ to \S+ by exec/],
    ['https://plain.example.org/', /^0 OK .* The entrance was not tested.* GET http:\S+ with a PROXY header/],
    ['https://rewritten.example.org/api/orders', /^0 OK .* answers GET \/api\/orders with HTTP 401/],
    ['hops/own-dns rates.example.net', /^1 FAIL .* asks 192.168.77.50, which does not answer, and not cluster DNS/],
    ['http://wiki.example.com/', /^1 FAIL .* listens on port 8080 only at 127.0.0.1.* the proxy answers HTTP 502/],
    ['http://console.example.com/', /^1 FAIL .* serves TLS on port 8080, and is called with plain HTTP/],
    ['https://store.example.com/', /^1 FAIL .* expired on 2024-04-01 Fix renew the certificate in Secret edge\/edge/],
    ['http://api.example.com/v1/a', /^1 FAIL .* HTTP 404, but 200 without the route’s prefix/],
    ['https://quotes.example.com/', /^1 FAIL .* HTTP 500, and logs an error .* RangeError: no rate for EUR/],
    ['https://login.example.com/', /^1 FAIL .* Secret no-tls-secret\/login-tls exists/],
    ['other-port/search', /^1 FAIL .* does not listen on port 8080, but on 3000/],
    ['expired/vault', /^1 FAIL .* serves a certificate that expired on 2024-04-01/],
    ['replica/prices', /^1 FAIL .* replica\/prices-1 answers GET \/ with HTTP 500/],
    ['proxied/client http://rates/', /^1 FAIL (?!.*hunter2).* to the proxy proxy:80, because NO_PROXY does not cover/],
  ])('explain %s --probe, with the role edit', async (target, pattern) => {
    await expect.poll(() => run(roles.edit, 'explain', ...target.split(' '), '--probe'), patience).toMatch(pattern)
  })

  test('path --probe tries each backend, and lets the pod resolve an external name', async () => {
    const path = (...words: readonly string[]) => run(roles.edit, 'path', ...words, '--probe')
    await expect
      .poll(() => path('replica/client', 'http://prices/'), patience)
      .toMatch(/^1 .* replica\/prices-1 answers/)
    await expect
      .poll(() => path('upstream/client', 'http://erp.corp.test/'), patience)
      .toMatch(/^1 PROBE erp.corp.test does not resolve in pod upstream\/client-0/)
  })

  test('without the permissions, the answer says what was not read or tried', async () => {
    expect(await run(roles.view, 'explain', 'shop/web', '--probe')).toMatch(
      /^3 UNKNOWN .* Not tried .*HTTP 403 from pods\/portforward: .* is forbidden/,
    )
    await lab.kubectl([
      'create',
      'clusterrole',
      'objects',
      '--verb=list',
      '--resource=pods,services,nodes,endpointslices',
    ])
    const output = await run(await lab.kubeconfigWithRole('objects'), 'explain', 'shop/web')
    expect(output).toMatch(/3 of 3 pods ready.* Logs read 0 of \d+ pods; this user lacks get on pods\/log/)
  })

  test('a source without tools gets one ephemeral container for all probes', async () => {
    const probe = () => run(lab.kubeconfig, 'explain', 'traefik/deployment/traefik', 'http://web.shop/', '--probe')
    for (const _ of [1, 2]) await expect.poll(probe, patience).toMatch(/^0 OK .* by ephemeral container/)
    const names = await lab.kubectl([
      '-n',
      'traefik',
      'get',
      'pods',
      '-o=jsonpath={..spec.ephemeralContainers[*].name}',
    ])
    expect(names).toMatch(/^portolan-probe-\w+$/)
  })

  test('path --probe works without exec, and with an image that has only bash and timeout', async () => {
    const rules = [
      { apiGroups: ['*'], resources: ['*'], verbs: ['list'] },
      { apiGroups: [''], resources: ['pods'], verbs: ['get'] },
      { apiGroups: [''], resources: ['pods/ephemeralcontainers'], verbs: ['patch'] },
    ]
    const kind = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' }
    await lab.apply(JSON.stringify({ ...kind, metadata: { name: 'no-exec' }, rules }))
    const role = await lab.kubeconfigWithRole('no-exec')
    const small = ['--probe-image', images.bash]
    for (const [kubeconfig, words, pattern] of [
      [role, ['shop/client', 'http://web/?key=hunter2', ...small], /^0 PROBE connected .* HTTP 200.* the query/],
      [role, ['shop/client', 'shop/svc/cache:6379', ...small], /^0 PROBE connected .* by ephemeral container/],
      [role, ['other-port/client', 'other-port/svc/search', ...small], /^1 PROBE refused/],
      [role, ['shop/client', 'https://web.example.com/'], /PROBE connected .* HTTP 200/],
      [lab.kubeconfig, ['traefik/deployment/traefik', 'http://web.shop/', ...small], /^0 PROBE connected .* HTTP 200/],
    ] as const)
      await expect
        .poll(() => run(kubeconfig, 'path', ...words, '--probe'), { timeout: 90_000, interval: 2000 })
        .toMatch(pattern)
    expect(await lab.kubectl(['-n', 'shop', 'get', 'pod', 'client-0', '-o=json'])).not.toContain('key=hunter2')
  }, 400_000)

  const probe = (...words: readonly string[]) => run(roles.edit, 'explain', ...words, '--probe')
  const expectProbe = (words: readonly string[], pattern: RegExp) =>
    expect.poll(() => probe(...words), patience).toMatch(pattern)

  const addressOf = (pod: string) => lab.kubectl(['-n', 'hops', 'get', 'pod', pod, '-o=jsonpath={.status.podIP}'])

  async function breakHops(...hops: readonly string[]): Promise<void> {
    onTestFinished(async () => void (await lab.hub.run([`${lab.bin}/lab-repair`])))
    for (const hop of hops) await lab.hub.run([`${lab.bin}/lab-break`, ...hop.split(' ')])
  }

  test('the replicas together get a write once, and never a pasted path', async () => {
    await expectProbe(['http://far.example.com/'], /^0 OK/)
    await probe('http://far.example.com/refund', '--method', 'POST')
    await probe('hops/a', 'http://far/order', '--method', 'DELETE')
    await probe('hops/a', 'Post "http://far/reset?token=1": context deadline exceeded')
    const received = async () =>
      (await lab.kubectl(['-n', 'hops', 'logs', '-l', 'app=far', '--tail=-1'])).match(/^(?!GET \/$).+/gm)?.sort()
    await expect.poll(received, patience).toEqual(['DELETE /order', 'POST /refund'])
  })

  test('a lookup error leads to the search domain that fails', () =>
    expectProbe(
      ['hops/searching', 'Error: getaddrinfo EAI_AGAIN rates.example.net'],
      /^1 FAIL .* with a trailing dot, but .* rates.example.net.servfail.test/,
    ))

  test('traffic that is lost between the nodes names both', async () => {
    await breakHops('nodes')
    await Promise.all([
      expectProbe(['http://far.example.com/'], /^1 FAIL .* pods on node-a cannot reach pods on node-b; within node-b/),
      expectProbe(
        ['hops/b', 'http://far/'],
        /^1 FAIL .* cluster DNS are lost: pods on node-b cannot reach pods on node-a/,
      ),
    ])
  })

  test('a broken hop fails only the clients that cross it', async () => {
    const ip = await addressOf('far-0')
    await breakHops('api-server', 'node-port 30500', 'outside')
    await Promise.all([
      expectProbe(['http://192.168.77.50:30500/'], /^1 FAIL .* lost before or on the node.* but pod hops\/\S+ can /),
      expectProbe(
        [`error trying to reach service: dial tcp ${ip}:8080: i/o timeout`],
        /^1 FAIL .* answers, but the API server cannot reach its address/,
      ),
      expectProbe(
        ['hops/a', 'dial tcp 203.0.113.10:80: i/o timeout', '-A'],
        /^1 FAIL .* the host network of node-a can/,
      ),
      expectProbe(['hops/far'], /^0 OK/),
    ])
  })

  test('a probe says whether a denied connection got through, was blocked, or proves nothing', async () => {
    const ingress = [{ from: [{ podSelector: { matchLabels: { app: 'own-dns' } } }] }]
    const spec = { podSelector: { matchLabels: { app: 'far' } }, ingress }
    const metadata = { namespace: 'hops', name: 'far' }
    await lab.apply(JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }))
    onTestFinished(async () => void (await lab.kubectl(['-n', 'hops', 'delete', 'networkpolicy', 'far'])))
    const denied = ['hops/a', 'http://far/']
    // This lab has no policy agent, so a rule on the client's node does its work.
    await expectProbe(denied, /^1 FAIL Got through/)
    await breakHops(`client ${await addressOf('a-0')}`)
    await expectProbe(denied, /^1 FAIL Blocked: .*the allowed pod hops\/own-dns-0 on node-a reaches the same server/)
    await breakHops(`client ${await addressOf('own-dns-0')}`)
    await expectProbe(denied, /^1 FAIL Unproven: .*fails too/)
  })
})
