import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createFlowTablePrinter } from '../../src/cli/broker/print-flows'
import { runPortolan } from '../../src/cli/run-portolan'
import { quietIo, runWords as run } from '../support/run-words'
import { type BrokerProcess, buildProgram, startProcess } from './broker-process'
import { flowPost, podPost, servicePost } from './messages'

const directory = mkdtempSync(join(tmpdir(), 'portolan-commands-'))
const token = 'reads-and-writes-0123456789'
const tokenFile = join(directory, 'token')

afterAll(() => rmSync(directory, { recursive: true, force: true }))

describe('commands that query a broker', () => {
  let broker: BrokerProcess
  const minutesAgo = (minutes: number): string => new Date(Date.now() - minutes * 60_000).toISOString().slice(0, -5)
  const authorization = { Authorization: `Bearer ${token}` }

  beforeAll(async () => {
    buildProgram()
    writeFileSync(tokenFile, `${token}\n`)
    broker = await startProcess(['--data', join(directory, 'data'), '--token-ingest-file', tokenFile])
    const pod = { start: `${minutesAgo(60)}Z`, seen: minutesAgo(0) }
    await broker.send(
      '/pod/spec',
      podPost({ ...pod, name: 'web-1', ip: '10.7.0.1', workload: 'Deployment/web' }),
      authorization,
    )
    await broker.send('/pod/spec', podPost({ ...pod, name: 'db-0', namespace: 'db', ip: '10.7.0.2' }), authorization)
    const flow = { pod: 'db-0', namespace: 'db', ip: '10.7.0.2', time: minutesAgo(5) }
    await broker.send(
      '/pod/traffic/batch',
      [
        flowPost({ ...flow, peer: '10.7.0.1' }),
        flowPost({ ...flow, type: 'EGRESS', peer: '203.0.113.9', peerPort: '443', decision: 'DROP' }),
      ],
      authorization,
    )
  }, 180_000)
  afterAll(async () => {
    expect(await broker?.end('SIGTERM')).toBe(0)
  })

  const ask = (...line: readonly string[]) => run([...line, '--broker', broker.url, '--token-file', tokenFile])

  test('the start-up line names the address and the database', () => {
    expect(broker.output()).toMatch(
      /^portolan broker \S+ answers on http:\/\/127\.0\.0\.1:\d+ \(API at .*\/docs\); database: embedded in /m,
    )
    expect(broker.output()).not.toContain(token)
  })

  test('flows -o json says on stderr when its limit has cut the list', async () => {
    const cut = await ask('flows', '-o', 'json', '--limit', '1')
    expect(cut).toMatchObject({ code: 0, err: expect.stringContaining('only the newest 1 are listed') })
    expect(JSON.parse(cut.out)).toHaveProperty('pod')
    expect(await ask('flows', '-o', 'json', '--limit', '2')).toMatchObject({ err: '' })
  })

  test('flows prints a table of sources and destinations', async () => {
    const { code, out } = await ask('flows')
    expect(code).toBe(0)
    expect(out).toMatch(/^LAST SEEN +FROM +TO +PORT +VERDICT +SEEN$/m)
    expect(out).toMatch(/ shop\/web-1 +db\/db-0 +3306\/TCP +ALLOW +1$/m)
    expect(out).toMatch(/ db\/db-0 +203\.0\.113\.9 +443\/TCP +DROP +1$/m)
  })

  test('the table prints a refused connection as REFUSED', async () => {
    const flow = JSON.parse((await ask('flows', '--verdict', 'DROP', '-o', 'json')).out)
    const table = createFlowTablePrinter({ isWide: false, isLive: false, hasColor: false })([
      { ...flow, failure: 'refused' },
    ])
    expect(table).toMatch(/ 443\/TCP +REFUSED +1$/m)
  })

  test('flows -o wide lists an ingress flow’s source workload first', async () => {
    expect((await ask('flows', '-o', 'wide', '--port', '3306')).out).toMatch(/INGRESS +Deployment\/web · /)
  })

  test('flows supports filters, negation, wide output and JSON', async () => {
    expect((await ask('flows', '--from-namespace', 'shop')).out.split('\n')).toHaveLength(3)
    expect((await ask('flows', '--not', 'verdict=ALLOW')).out).not.toContain('web-1')
    const wide = await ask('flows', '-o', 'wide', '--verdict', 'DROP')
    expect(wide.out).toContain('no known owner')
    const json = await ask('flows', '-o', 'json', '--port', '3306')
    expect(JSON.parse(json.out)).toMatchObject({
      peer: { name: 'web-1', workload: { kind: 'Deployment', name: 'web' } },
    })
    const none = await ask('flows', '-n', 'nowhere')
    expect([none.code, none.out, none.err]).toEqual([0, '', 'no matching flows\n'])
  })

  test('a verdict that the tables print selects the failed connections', async () => {
    const denied = await ask('flows', '--verdict', 'DENIED')
    expect(denied.out).toBe((await ask('flows', '--verdict', 'DROP')).out)
    expect(denied.err).toContain('DENIED matches all failed connections')
  })

  test('filtering on a verdict or protocol that agents never record prints a warning with the valid values', async () => {
    const { code, err } = await ask('flows', '--verdict', 'lost', '--not', 'protocol=banana', '--protocol', 'tcp')
    expect([code, ...err.split('\n')]).toEqual([
      0,
      expect.stringMatching(/"lost" .* ALLOW, DROP and AUDIT$/),
      expect.stringMatching(/"banana" .* TCP, UDP, SCTP, ICMP and ICMPV6$/),
      'no matching flows',
      '',
    ])
  })

  test('who prints the IP’s owner and exits with status 0, or with 1 if it had no owner', async () => {
    const held = await ask('who', '10.7.0.1')
    expect(held.code).toBe(0)
    expect(held.out).toMatch(
      /^10\.7\.0\.1 at .*\n {2}pod +shop\/web-1 {2}\(uid .*\)\n {2}workload +Deployment web\n {2}since +.*Z\n {2}until +present\n/,
    )
    const before = await ask('who', '10.7.0.1', '--at', '2h')
    expect([before.code, before.out]).toEqual([1, expect.stringContaining('started later')])
    expect(before.out).toMatch(/owner +unknown\n +closest +pod shop\/web-1\n/)
    const never = await ask('who', '10.7.0.77', '-o', 'json')
    expect([never.code, JSON.parse(never.out)]).toMatchObject([1, { answer: 'never-held', holder: null }])
    expect((await ask('who', '10.7.0.1', '-o', 'wide')).out).toMatch(/^FROM +UNTIL +KIND +NAME +WORKLOAD +ENDED$/m)
  })

  test('who IP:PORT names the Service of a node port, and the address’s owner for other ports', async () => {
    const agent = {
      name: 'agent-x',
      ip: '10.7.9.1',
      hostNetwork: true,
      start: `${minutesAgo(60)}Z`,
      seen: minutesAgo(0),
    }
    await broker.send('/pod/spec', podPost(agent), authorization)
    const ports = [{ port: 53, protocol: 'UDP', nodePort: 30_053 }]
    const service = servicePost({ name: 'names', ip: '10.96.0.53', spec: { type: 'NodePort', ports } })
    await broker.send('/svc/spec', service, authorization)
    const named = await ask('who', '10.7.9.1:30053/UDP')
    expect([named.code, named.out]).toEqual([0, expect.stringMatching(/\n {2}service +shop\/names/)])
    expect(named.out).toContain('10.7.9.1 is a node IP, and the port is a NodePort of Service shop/names')
    for (const other of ['10.7.9.1:30053', '10.7.9.1:53/UDP', '10.7.9.1']) {
      expect((await ask('who', other)).out).toMatch(/\n {2}node +node-a\n.*shop\/agent-x/)
    }
    const { status } = await broker.get('/api/v1/addresses/10.7.9.1?port=0', authorization)
    expect(status).toBe(400)
  })

  test('flows explains why a connection between two pods has two rows', async () => {
    expect((await ask('flows')).err).toBe('')
    const sent = { pod: 'web-1', namespace: 'shop', ip: '10.7.0.1', time: minutesAgo(5), peer: '10.7.0.2' }
    await broker.send('/pod/traffic/batch', [flowPost({ ...sent, type: 'EGRESS', peerPort: '3306' })], authorization)
    const { out, err } = await ask('flows', '--port', '3306')
    expect(out).not.toContain('GRESS')
    const { out: json } = await ask('flows', '--port', '3306', '-o', 'json')
    const records = json
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const table = createFlowTablePrinter({
      isWide: false,
      isLive: false,
      hasColor: false,
      isTerminal: true,
      width: 120,
    })(records)
    expect(table.match(/\w+GRESS$/gm)?.sort()).toEqual(['EGRESS', 'INGRESS'])
    expect(err).toContain('both pods record a connection')
  })

  test('who prints a node owner without a namespace, and marks a past owner as terminated', async () => {
    const node = { name: 'node-z', ip: '10.7.9.2' }
    const time = Date.now() * 1000
    const state = {
      version: '1',
      source: 'bpf',
      mode: 'off',
      pods: 0,
      interfaces: 0,
      queuedReports: 0,
      lost: {},
      problems: [],
    }
    const pod = {
      namespace: 'shop',
      name: 'gone',
      uid: 'gone',
      addresses: ['10.7.9.3'],
      hostNetwork: false,
      labels: {},
    }
    const report = {
      stream: 's',
      sequence: 1,
      through: time,
      pendingAddresses: [],
      node: { uid: 'z', createdAt: time, addresses: [node.ip], podCidrs: [] },
      pods: [{ ...pod, startedAt: time - 9, endedAt: time }],
      hasAllPods: false,
      flows: [],
    }
    await broker.send(`/api/v1/agents/${node.name}/reports`, { clockOffset: 0, state, report }, authorization)
    const { out } = await ask('who', node.ip, '--at', '1h', '-o', 'wide')
    expect(out).toMatch(/closest +node node-z\n/)
    expect(out).not.toContain('/node-z')
    expect((await ask('who', '10.7.9.3', '-o', 'wide')).out).toMatch(/shop\/gone +terminated$/m)
  })

  test('a missing token is reported with a fix', async () => {
    const { code, err } = await run(['who', '10.7.0.1', '--broker', broker.url])
    expect([code, err]).toEqual([2, expect.stringMatching(/refused \(401\).*PORTOLAN_TOKEN or --token-file/)])
  })

  test('a second broker on the same directory is rejected, and the error names the directory', async () => {
    await expect(startProcess(['--data', join(directory, 'data')])).rejects.toThrow(/ended with 2: [\s\S]*data/)
  })

  test('flows --follow prints new flows', async () => {
    let out = ''
    const following = runPortolan(
      ['flows', '--follow', '--pod', 'late/', '--broker', broker.url, '--token-file', tokenFile],
      {
        ...quietIo,
        out: (text) => {
          out += text
        },
      },
    )
    void following.catch(() => {})
    await sleep(500)
    await broker.send(
      '/pod/traffic',
      flowPost({ pod: 'follower', namespace: 'late', peer: '10.7.0.1', time: minutesAgo(0) }),
      authorization,
    )
    while (!out.includes('late/follower')) await sleep(50)
    expect(out).toMatch(/shop\/web-1 +late\/follower +3306\/TCP/)
  })
})

test.each([
  [['who', '010.0.0.1'], /leading zero/],
  [['who', '10.0.0.1:70000'], /70000 is not a port/],
  [['who', '10.0.0.1', '--at', 'soon'], /--at soon: write a time/],
  [
    ['who', '10.0.0.1', '--broker', 'http://127.0.0.1:9'],
    /cannot reach the broker at http:\/\/127\.0\.0\.1:9: .*start one with portolan broker/,
  ],
  [['who', '10.0.0.1', '--broker', 'nonsense'], /--broker nonsense: write a URL/],
  [['flows', '--port', 'http'], /--port must be a port/],
  [['flows', '--not', 'nothing'], /--not nothing: write FILTER=VALUE/],
  [['flows', '--limit', '0'], /not a positive integer/],
  [['broker', '--listen', 'here'], /--listen here: write IP:PORT/],
  [['broker', '--data', 'x', '--database', 'postgres://y'], /leave one out/],
  [['broker', '--database', 'mysql://root:secret@x/y'], /mysql:\/\/root:…@x\/y: write postgres:/],
  [['broker', '--late-resolve-window', 'soon'], /"soon" is not a whole number/],
  [['broker', '--token-read-file', '/nowhere'], /--token-read-file \/nowhere cannot be read/],
])('the invalid command line %j exits with status 2 and a message', async (line, sentence) => {
  const { code, out, err } = await run(line)
  expect([code, out]).toEqual([2, ''])
  expect(err).toMatch(sentence)
  expect(err).not.toContain('secret')
})
