import { spawnSync } from 'node:child_process'
import { chownSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { openDatapath } from '#agent/kernel/datapath/datapath'
import type { CapturedOutput } from '#cli/capture'
import { datapathVersion } from '#enforce/bpf/traffic-policy/datapath-maps'
import { runWords } from '../../support/run-words'
import { asNobody } from '../as-nobody'
import { type BpffsFolder, createBpffsFolder } from '../datapath/bpffs-directory'
import { allowAll, bringUp, createPair, denyAll, hostIp, pings, requestOf, workloadIp } from '../datapath/datapath-lab'
import { describeKernel } from '../describe-kernel'
import { faultEnvironment, type ProcessFault } from '../faults'
import { inside, removeNamespaces } from '../namespace'
import { mustRun, runCommand } from '../run-command'
import '../fail-bpf-command.mjs'

function setFault(fault: ProcessFault | undefined): void {
  process.env.FAILING_BPF_COMMAND = fault === undefined ? '' : faultEnvironment(fault).FAILING_BPF_COMMAND
}

function portolan(...argv: readonly string[]): Promise<CapturedOutput> {
  return runWords(argv)
}

/** Lists every path under a directory. */
function treeOf(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()
}

describeKernel('agent commands on a node', () => {
  let directory: BpffsFolder
  let bpffs: string
  let pair: ReturnType<typeof createPair>

  beforeAll(() => {
    directory = createBpffsFolder()
    bpffs = join(directory.path, 'portolan')
    pair = createPair()
  })
  afterEach(() => {
    setFault(undefined)
    delete process.env.GALACTIC_CNI_TRAFFIC_POLICY
  })
  afterAll(() => {
    removeNamespaces([pair.host, pair.workload])
    directory.remove()
  })

  const attach = (...more: readonly string[]): Promise<CapturedOutput> =>
    portolan('agent', 'attach', 'host0', '--netns', pair.host, '--side', 'host', '--bpffs', bpffs, ...more)
  const mode = (...more: readonly string[]): Promise<CapturedOutput> =>
    portolan('agent', 'mode', '--bpffs', bpffs, ...more)

  test('agent attach fails without creating anything if memory, permission, the interface or its namespace is missing', async () => {
    const before = treeOf(directory.path)
    const refused = async (fault: ProcessFault | undefined, ...argv: readonly string[]): Promise<string> => {
      setFault(fault)
      const { code, out, err } = await portolan('agent', 'attach', ...argv)
      expect([code, out], err).toEqual([2, ''])
      expect(treeOf(directory.path)).toEqual(before)
      return err
    }
    const there = ['host0', '--netns', pair.host, '--bpffs', bpffs]
    expect(await refused('no-memory', ...there)).toMatch(/tp_counters.* failed: there is not enough memory; raise /)
    expect(await refused('refused-load', ...there)).toMatch(/loading the program .+ failed: the verifier/)
    expect(await refused(undefined, 'no0', '--netns', pair.host, '--bpffs', bpffs)).toMatch(
      /no interface no0 in \/run\/netns/,
    )
    expect(await refused(undefined, 'host0', '--netns', 'none', '--bpffs', bpffs)).toMatch(
      /\/run\/netns\/none could not be/,
    )
    expect(await refused(undefined, 'host0', '--netns', '/etc/passwd', '--bpffs', bpffs)).toMatch(
      /is not a network namespace; specify one/,
    )
    const by = (path: string): Promise<string> => refused(undefined, 'host0', '--netns', pair.host, '--bpffs', path)
    expect(await by(`${bpffs}/my.pins`)).toMatch(
      /names on a bpffs cannot contain dots \(EPERM\); choose another directory/,
    )
    expect(await by(`${bpffs}/${'x'.repeat(256)}`)).toMatch(/too long \(ENAMETOOLONG\); give a shorter one/)
    expect(await by(`${directory.path}/maps.debug`)).toMatch(
      /is not a directory \(E[A-Z]+\); specify a directory on a bpffs/,
    )
    expect(await refused(undefined, 'host0', '--netns', pair.host, '--bpffs', '/tmp')).toMatch(/mount -t bpf bpf \/tmp/)
    mustRun(['mount', '-o', 'remount,ro', directory.path])
    expect(await refused(undefined, ...there)).toMatch(/cannot be written to: it is mounted read-only .*remount,rw/)
    mustRun(['mount', '-o', 'remount,rw', directory.path])
    expect(await mode()).toMatchObject({ code: 3, out: 'unknown\n' })
    expect(treeOf(directory.path)).toEqual(before)
  })

  test('an interface attached before link-up denies its first packet, and attaching again changes nothing', async () => {
    process.env.GALACTIC_CNI_TRAFFIC_POLICY = 'enforce'
    const first = await attach('-o', 'json')
    expect(first, first.err).toMatchObject({ code: 0, err: '' })
    const shown = JSON.parse(first.out)
    expect(shown).toMatchObject({ interface: 'host0', side: 'host', hooks: 'tcx', mode: 'enforce', attached: 'now' })
    bringUp(pair.host, pair.workload)
    expect([pings(pair.workload, hostIp), pings(pair.host, workloadIp)]).toEqual([false, false])
    expect(await mode('audit')).toEqual({ code: 0, out: 'audit\n', err: '' })
    // Flush the neighbor cache, because a failed lookup delays the next attempt.
    for (const [end, device] of [
      [pair.host, 'host0'],
      [pair.workload, 'eth0'],
    ] as const)
      mustRun(['ip', '-n', end, 'neigh', 'flush', 'dev', device])
    expect([pings(pair.workload, hostIp), pings(pair.host, workloadIp)]).toEqual([true, true])
    expect(await mode('-o', 'json')).toMatchObject({ code: 0, out: '{\n  "mode": "audit"\n}\n' })
    // Attaching from a CNI chain must not reset the node's mode.
    const second = await attach('-o', 'json', '--vpc', '7')
    expect(JSON.parse(second.out)).toEqual({ ...shown, vpc: 7, mode: 'audit', attached: 'before' })
    expect(second.err).toMatch(
      /this node already has a mode, which is unchanged; change it with portolan agent mode enforce/,
    )
    expect(JSON.parse((await attach('-o', 'json')).out)).toMatchObject({ token: shown.token, vpc: 7 })
    const turned = await portolan('agent', 'attach', 'host0', '--netns', pair.host, '--bpffs', bpffs)
    expect(turned).toMatchObject({ code: 2, err: expect.stringMatching(/attached as the host side already/) })
    expect((await mode('off')).out).toBe('off\n')
    expect((await attach()).err).toMatch(/the mode is off: nothing is denied until portolan agent mode enforce/)
    expect((await mode('enforce')).out).toBe('enforce\n')
    expect(pings(pair.workload, hostIp)).toBe(false)
  })

  test('agent mode prints "unsupported" if the kernel rejects the programs, and "unknown" if there is no pin directory', async () => {
    expect((await mode('audit')).code).toBe(0)
    setFault('refused-load')
    const unsupported = await mode()
    expect(unsupported).toMatchObject({ code: 1, out: 'unsupported\n' })
    expect(unsupported.err).toMatch(
      /audit was set, but this node cannot run the datapath: nothing is protected\nloading the program/,
    )
    const refused = await mode('enforce')
    expect(refused).toMatchObject({ code: 2, out: '', err: expect.stringMatching(/the verifier or the mount refused/) })
    setFault(undefined)
    expect((await mode()).out).toBe('audit\n')
    setFault('refused-load')
    expect(await mode('off')).toMatchObject({ code: 0, out: 'off\n' })
    setFault(undefined)
    expect(await mode('enforce')).toMatchObject({ code: 0, out: 'enforce\n' })
    mustRun(['mount', '-o', 'remount,ro', directory.path])
    expect(await mode()).toMatchObject({ code: 0, out: 'enforce\n' })
    expect(await mode('off')).toMatchObject({
      code: 2,
      err: expect.stringMatching(/read-only; mount the bpffs read-write/),
    })
    mustRun(['mount', '-o', 'remount,rw', directory.path])
    expect(await portolan('agent', 'mode', '--bpffs', '/nowhere/bpf')).toMatchObject({
      code: 3,
      out: 'unknown\n',
      err: 'the directory /nowhere/bpf does not exist; specify the pin directory with --bpffs\n',
    })
  })

  test('agent attach works while an agent runs, and that agent then installs the policy', async () => {
    const datapath = openDatapath({ directory: bpffs })
    const other = createPair()
    const answer = await portolan('agent', 'attach', 'eth0', '--netns', other.workload, '--bpffs', bpffs, '-o', 'json')
    expect(JSON.parse(answer.out)).toMatchObject({ interface: 'eth0', side: 'workload', attached: 'now' })
    bringUp(other.host, other.workload)
    datapath.setMode('enforce')
    expect(pings(other.workload, hostIp)).toBe(false)
    const held = datapath.interfaces().find(({ slot }) => slot === JSON.parse(answer.out).slot)
    if (held === undefined) throw new Error('the agent sees what was attached')
    datapath.publish([requestOf(held, 'egress', allowAll), requestOf(held, 'ingress', denyAll)])
    expect([pings(other.workload, hostIp), pings(other.host, workloadIp)]).toEqual([true, false])
    datapath.close()
    removeNamespaces([other.host, other.workload])
  })

  test('two concurrent agent attach commands get separate interface slots', () => {
    const pairs = [createPair(), createPair()]
    const fresh = join(directory.path, 'at-once')
    // On a busy machine, the first command verifies its programs for longer than the second waits for the lock.
    const started = pairs
      .map(({ host }) => attachAlone(fresh, `/run/netns/${host}`).map(quote).join(' '))
      .map((command) => `while out=$(${command} 2>&1); [ "\${out%; retry}" != "$out" ]; do :; done && echo "$out" &`)
    const done = runCommand(['sh', '-c', `${started.join('\n')}\nwait`])
    expect(done.ok, done.output).toBe(true)
    expect(done.output.trim().split('\n').sort()).toEqual(['slot 1 is new', 'slot 2 is new'])
    removeNamespaces(pairs.flatMap(({ host, workload }) => [host, workload]))
  })

  test('agent attach needs only BPF, NET_ADMIN and PERFMON in its own network namespace, and names a missing one', () => {
    const mine = join(directory.path, 'mine')
    mkdirSync(mine)
    chownSync(mine, 65534, 65534)
    chownSync(directory.path, 65534, 65534)
    const as = (...capabilities: readonly string[]): ReturnType<typeof spawnSync> => {
      const [program = '', ...args] = inside(pair.host, asNobody(...capabilities))
      return spawnSync(program, [...args, ...attachAlone(mine)], { encoding: 'utf8' })
    }
    const without = as()
    expect(without.stdout).toMatch(
      /tp_counters.* failed: it is not permitted; run with the capabilities BPF, NET_ADMIN and/,
    )
    expect(treeOf(mine)).toEqual([])
    const enough = as('bpf', 'net_admin', 'perfmon')
    expect(enough.stdout, String(enough.stderr)).toBe('slot 1 is new\n')
  })

  test('agent attach tolerates a leftover pin directory and an interface name with dots', async () => {
    const dotted = createPair()
    mustRun(['ip', '-n', dotted.host, 'link', 'set', 'host0', 'name', 'eth0.100-x.y'])
    mkdirSync(join(bpffs, 'v0', 'tp_links'), { recursive: true })
    const answer = await portolan('agent', 'attach', 'eth0.100-x.y', '--netns', dotted.host, '--bpffs', bpffs)
    expect(answer.out, answer.err).toMatch(/^interface +eth0\.100-x\.y$/m)
    expect(treeOf(join(bpffs, `v${datapathVersion}`, 'tp_links')).join()).not.toMatch(/\./)
    removeNamespaces([dotted.host, dotted.workload])
  })
})

/** A process that performs only the attach, without loading the rest of the CLI. */
function attachAlone(directory: string, namespacePath?: string): readonly string[] {
  const request = JSON.stringify({ name: 'host0', side: 'host', directory, namespacePath })
  const script = `import('#agent/kernel/datapath/attach-once').then(({ attachOnce }) => {
    const { held, isNew } = attachOnce(${request})
    console.log('slot ' + held.slot + (isNew ? ' is new' : ' was there'))
  }).catch((error) => console.log(error.message))`
  return [process.execPath, '--import', 'tsx', '-e', script]
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`
}
