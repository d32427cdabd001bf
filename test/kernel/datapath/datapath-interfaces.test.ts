import { spawn, spawnSync } from 'node:child_process'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openAttacher, openDatapath } from '#agent/kernel/datapath/datapath'
import { runPreflight } from '#agent/kernel/datapath/preflight'
import { loadNative } from '#agent/kernel/native'
import { insideNamespace } from '#agent/kernel/netlink/network-namespace'
import { type LinkEvent, listInterfaces, watchLinks } from '#agent/kernel/netlink/rtnetlink'
import { defaultDatapathSizes } from '#enforce/bpf/traffic-policy/datapath-maps'
import { asNobody } from '../as-nobody'
import { describeKernel } from '../describe-kernel'
import { type InjectedFault, injectFaults } from '../faults'
import { createNamespaces, endWithUs, inside, removeNamespaces } from '../namespace'
import { mustRun, runCommand, waitUntil } from '../run-command'
import { createBpffsFolder } from './bpffs-directory'
import {
  allowAll,
  bringUp,
  createPair,
  denyAll,
  fallbacksOf,
  hitsOf,
  hostIp,
  type Lab,
  openLab,
  pings,
  publish,
  workloadIp,
} from './datapath-lab'

/** Counts all packets that the workload end has received. */
function received(workload: string): number {
  const output = mustRun(['ip', '-n', workload, '-s', '-j', 'link', 'show', 'eth0'])
  return Number((JSON.parse(output) as { stats64: { rx: { packets: number } } }[])[0]?.stats64.rx.packets)
}

describeKernel('attaching interfaces', () => {
  let lab: Lab

  beforeAll(() => {
    lab = openLab()
    publish(lab, 'ingress', denyAll)
  })
  afterAll(() => lab.close())

  test('an interface attached before link-up passes no packet, unlike one that is not attached', () => {
    const sendFromLinkUp = (isHeld: boolean): number => {
      const { host, workload } = createPair()
      if (isHeld) {
        lab.datapath.setMode('enforce')
        lab.datapath.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
      }
      mustRun(['ip', '-n', workload, 'link', 'set', 'eth0', 'up'])
      const mac = 'lladdr 02:00:00:00:00:02 dev host0 nud permanent'
      const script = `ip addr add ${hostIp}/24 dev host0; ip link set host0 up; ip neigh add ${workloadIp} ${mac};
        ping -n -c 50 -i 0.002 -W 0.1 ${workloadIp} > /dev/null`
      runCommand(inside(host, ['sh', '-c', script]))
      const count = received(workload)
      removeNamespaces([host, workload])
      return count
    }
    expect(sendFromLinkUp(false)).toBeGreaterThanOrEqual(50)
    expect(sendFromLinkUp(true)).toBe(0)
  })

  test('an interface without a policy denies both directions, with that reason in its denial events', () => {
    lab.datapath.setMode('enforce')
    lab.datapath.readDenials(() => {})
    const { host, workload } = createPair()
    const held = lab.datapath.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
    bringUp(host, workload)
    expect(pings(workload, hostIp)).toBe(false)
    expect(fallbacksOf({ datapath: lab.datapath, held }, 'egress').policy_unavailable).toBeGreaterThan(0n)
    const reasons = new Set<string>()
    lab.datapath.readDenials((denial) => {
      if (denial.slot === held.slot && denial.token === held.token) reasons.add(`${denial.mode} ${denial.reason}`)
    })
    expect([...reasons]).toEqual(['enforce policy_unavailable'])
    lab.datapath.detach(held)
    expect(lab.datapath.interfaces().map(({ slot }) => slot)).not.toContain(held.slot)
    expect(pings(workload, hostIp)).toBe(true)
    removeNamespaces([host, workload])
  })

  test('audit mode counts packets without dropping them, and mode off neither counts nor drops', () => {
    publish(lab, 'egress', { uid: 'modes', stateful: false, entries: [{ protocol: 'icmp', action: 'deny', rule: 0 }] })
    const counted = (mode: 'off' | 'audit' | 'enforce') => {
      lab.datapath.setMode(mode)
      expect(lab.datapath.mode()).toBe(mode)
      const before = hitsOf(lab, 'egress', 0)
      const passes = pings(lab.workload, hostIp)
      return { passes, hits: hitsOf(lab, 'egress', 0) - before }
    }
    expect(counted('off')).toEqual({ passes: true, hits: 0 })
    expect(counted('audit')).toEqual({ passes: true, hits: 3 })
    expect(counted('enforce')).toEqual({ passes: false, hits: 3 })
  })

  test('attaching an interface again changes nothing, but a recreated one with the same index is treated as new', () => {
    const { host, workload } = createPair()
    const request = { name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' } as const
    const first = lab.datapath.attach(request)
    expect(lab.datapath.attach(request)).toEqual(first)
    mustRun(['ip', '-n', host, 'link', 'delete', 'host0'])
    const lines = `link add host0 index ${first.index} type veth peer name eth0 netns ${workload}\n`
    mustRun(['ip', '-n', host, '-batch', '-'], lines)
    expect(lab.datapath.isAttached(first)).toBe(false)
    const second = lab.datapath.attach(request)
    expect(second.index).toBe(first.index)
    expect(second.token).not.toBe(first.token)
    expect(lab.datapath.published({ slot: second.slot, direction: 'egress' })).toBeUndefined()
    expect(lab.datapath.dropGone().gone).not.toContainEqual(second)
    mustRun(['ip', '-n', host, 'link', 'delete', 'host0'])
    expect(lab.datapath.dropGone().gone).toContainEqual(second)
    expect(lab.datapath.interfaces()).not.toContainEqual(second)
    removeNamespaces([host, workload])
  })

  test('interfaces with the same index in two network namespaces get separate policies', () => {
    const pairs = [createPair(), createPair()]
    lab.datapath.setMode('enforce')
    const held = pairs.map(({ workload }) =>
      lab.datapath.attach({ name: 'eth0', namespacePath: `/run/netns/${workload}`, side: 'workload' }),
    )
    for (const { host, workload } of pairs) bringUp(host, workload)
    expect(held[0]?.index).toBe(held[1]?.index)
    const [one] = held
    if (one === undefined) throw new Error('two were attached')
    publish({ datapath: lab.datapath, held: one }, 'egress', allowAll)
    publish({ datapath: lab.datapath, held: one }, 'ingress', denyAll)
    expect(pairs.map(({ workload }) => pings(workload, hostIp))).toEqual([true, false])
    expect(pairs.map(({ host }) => pings(host, workloadIp))).toEqual([false, false])
    for (const each of held) lab.datapath.detach(each)
    removeNamespaces(pairs.flatMap(({ host, workload }) => [host, workload]))
  })

  test('another process can attach an interface while the agent holds the pin directory lock', () => {
    const { host, workload } = createPair()
    const attacher = openAttacher({ directory: lab.directory.path })
    const held = attacher.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
    attacher.close()
    lab.datapath.hold()
    lab.datapath.setMode('enforce')
    bringUp(host, workload)
    expect(lab.datapath.interfaces()).toContainEqual(held)
    expect(pings(workload, hostIp)).toBe(false)
    publish({ datapath: lab.datapath, held }, 'egress', allowAll)
    publish({ datapath: lab.datapath, held }, 'ingress', denyAll)
    expect(pings(workload, hostIp)).toBe(true)
    lab.datapath.detach(held)
    removeNamespaces([host, workload])
  })

  test('without TCX, the same programs are attached as clsact filters', () => {
    const directory = createBpffsFolder()
    const native = injectFaults(loadNative(), new Set<InjectedFault>(['no-tcx']))
    const datapath = openDatapath({ directory: directory.path, native })
    datapath.setMode('enforce')
    const { host, workload } = createPair()
    const held = datapath.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
    bringUp(host, workload)
    expect(mustRun(['tc', '-n', host, 'filter', 'show', 'dev', 'host0', 'ingress'])).toMatch(/direct-action/)
    expect(pings(workload, hostIp)).toBe(false)
    publish({ datapath, held }, 'egress', allowAll)
    publish({ datapath, held }, 'ingress', denyAll)
    expect(pings(workload, hostIp)).toBe(true)
    expect(pings(host, workloadIp)).toBe(false)
    expect(datapath.isAttached(held)).toBe(true)
    // Detaching must work after the interface is renamed.
    mustRun(['ip', '-n', host, 'link', 'set', 'host0', 'down'])
    mustRun(['ip', '-n', host, 'link', 'set', 'host0', 'name', 'host1'])
    expect(datapath.isAttached(held)).toBe(true)
    mustRun(['ip', '-n', host, 'link', 'set', 'host1', 'name', 'host0'])
    mustRun(['ip', '-n', host, 'link', 'set', 'host0', 'up'])
    datapath.detach(held)
    expect(mustRun(['tc', '-n', host, 'filter', 'show', 'dev', 'host0', 'ingress'])).toBe('')
    expect(pings(host, workloadIp)).toBe(true)
    const again = datapath.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
    mustRun(['ip', '-n', host, 'link', 'delete', 'host0'])
    const lines = `link add host0 index ${again.index} type veth peer name eth0 netns ${workload}\n`
    mustRun(['ip', '-n', host, '-batch', '-'], lines)
    expect(datapath.isAttached(again)).toBe(false)
    const anew = datapath.attach({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' })
    expect(anew.token).not.toBe(again.token)
    bringUp(host, workload)
    expect(pings(workload, hostIp)).toBe(false)
    datapath.close()
    removeNamespaces([host, workload])
    directory.remove()
  })

  test('an interface that is moved and renamed keeps its programs, its instance and one slot', () => {
    lab.datapath.setMode('enforce')
    const [host = '', first = '', last = ''] = createNamespaces(['host', 'first', 'last'])
    // Move the interface so that its index must change.
    const lines = [
      `link add host0 netns ${host} type veth peer name made0 netns ${first}`,
      `link add dummy1 netns ${last} type bridge`,
      `link add dummy2 netns ${last} type bridge`,
    ]
    mustRun(['ip', '-batch', '-'], `${lines.join('\n')}\n`)
    const at = (namespace: string, name: string) =>
      lab.datapath.attach({ name, namespacePath: `/run/netns/${namespace}`, side: 'workload' })
    const held = at(first, 'made0')
    mustRun(['ip', '-n', first, 'link', 'set', 'made0', 'netns', last, 'name', 'eth0'])
    expect(lab.datapath.isAttached(held)).toBe(true)
    expect(lab.datapath.dropGone()).toEqual({ gone: [], hookedAgain: [] })
    bringUp(host, last)
    expect(pings(last, hostIp)).toBe(false)
    const moved = at(last, 'eth0')
    expect(moved).toMatchObject({ slot: held.slot, token: held.token, name: 'eth0' })
    expect(moved.index).not.toBe(held.index)
    publish({ datapath: lab.datapath, held: moved }, 'egress', allowAll)
    publish({ datapath: lab.datapath, held: moved }, 'ingress', denyAll)
    expect([pings(last, hostIp), pings(host, workloadIp)]).toEqual([true, false])
    lab.datapath.detach(moved)
    removeNamespaces([host, first, last])
  })

  test('an interface that another process is attaching is not dropped as deleted', async () => {
    const { host, workload } = createPair()
    const script = new URL('./killed-at-step.ts', import.meta.url).pathname
    const args = ['--import', 'tsx', script, lab.directory.path, host, '^write interface$', '1', 'slow']
    const child = spawn(process.execPath, args, { stdio: 'inherit' })
    endWithUs(child)
    const ended = new Promise((resolve) => child.once('exit', resolve))
    const before = lab.datapath.interfaces().length
    waitUntil('its row is written', () => lab.datapath.interfaces().length > before, 60_000)
    expect(lab.datapath.dropGone()).toEqual({ gone: [], hookedAgain: [] })
    await ended
    const held = lab.datapath.interfaces().at(-1)
    if (held === undefined) throw new Error('it was attached')
    expect(lab.datapath.isAttached(held)).toBe(true)
    // A handle to an older instance of the slot must not detach this one.
    lab.datapath.detach({ ...held, token: held.token ^ 1n })
    expect(lab.datapath.isAttached(held)).toBe(true)
    lab.datapath.detach(held)
    removeNamespaces([host, workload])
  })

  test('the table slot of a deleted interface is reused, even without an agent, and other interfaces keep theirs', () => {
    const directory = createBpffsFolder()
    const attacher = openAttacher({ directory: directory.path, sizes: { ...defaultDatapathSizes, slots: 3 } })
    const pairs = [createPair(), createPair(), createPair()]
    const [one, two, three] = pairs.map(
      ({ host }) => ({ name: 'host0', namespacePath: `/run/netns/${host}`, side: 'host' }) as const,
    )
    if (one === undefined || two === undefined || three === undefined) throw new Error('three were made')
    expect([attacher.attach(one).slot, attacher.attach(two).slot]).toEqual([1, 2])
    expect(() => attacher.attach(three)).toThrow(/all 2 slots for interfaces are in use; remove interfaces/)
    mustRun(['ip', '-n', pairs[0]?.host ?? '', 'link', 'delete', 'host0'])
    expect(attacher.attach(three).slot).toBe(1)
    attacher.close()
    removeNamespaces(pairs.flatMap(({ host, workload }) => [host, workload]))
    directory.remove()
  })

  test('new and deleted interfaces are reported at once', async () => {
    const [namespace = ''] = createNamespaces(['watched'])
    const events: LinkEvent[] = []
    const native = loadNative()
    const watch = insideNamespace(native, `/run/netns/${namespace}`, () =>
      watchLinks(native, (event) => events.push(event)),
    )
    const told = async (kind: LinkEvent['kind']): Promise<boolean> => {
      for (const end = Date.now() + 60_000; Date.now() < end;) {
        if (events.some((event) => event.kind === kind && 'link' in event && event.link.name === 'new0')) return true
        await new Promise((resolve) => setTimeout(resolve, 10))
      }
      return false
    }
    mustRun(['ip', '-n', namespace, 'link', 'add', 'new0', 'type', 'veth', 'peer', 'name', 'new1'])
    expect(await told('there')).toBe(true)
    const names = insideNamespace(native, `/run/netns/${namespace}`, () =>
      listInterfaces(native).map(({ name }) => name),
    )
    expect(names).toEqual(expect.arrayContaining(['lo', 'new0', 'new1']))
    mustRun(['ip', '-n', namespace, 'link', 'delete', 'new0'])
    expect(await told('gone')).toBe(true)
    watch.close()
    removeNamespaces([namespace])
  })

  test('a missing interface, namespace, bpffs, kernel feature or capability gives a clear error', () => {
    const attach = (name: string, namespacePath: string) => () =>
      lab.datapath.attach({ name, namespacePath, side: 'host' })
    expect(attach('nothing0', `/run/netns/${lab.host}`)).toThrow(/there is no interface nothing0 in .*create it first/)
    expect(attach('host0', '/run/netns/none')).toThrow(/namespace \/run\/netns\/none could not be opened/)
    expect(() => openDatapath({ directory: '/tmp' })).toThrow(/is not on a bpffs; mount one there/)
    expect(runPreflight({ directory: lab.directory.path })).toEqual({ ok: true, hooks: 'tcx' })
    const refusing = injectFaults(loadNative(), new Set<InjectedFault>(['refused-load']))
    const refused = runPreflight({ native: refusing })
    expect(
      refused.ok ? [] : refused.reasons.map((reason) => /^loading the program .+ failed: the verifier/.test(reason)),
    ).toEqual([true])
    const [program = '', ...args] = [...asNobody(), process.execPath, '--import', 'tsx', '-e', preflightScript]
    const without = spawnSync(program, args, { encoding: 'utf8' })
    expect(without.stdout).toMatch(/run with the capabilities BPF, NET_ADMIN and PERFMON/)
  })
})

const preflightScript =
  "import('#agent/kernel/datapath/preflight').then(({ runPreflight }) => console.log(JSON.stringify(runPreflight())))"
