import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { agentWorld } from '../../agent/agent-fixture'
import { attachment, binding, echo, policy, rest } from '../../agent/traffic-objects'
import { describeKernel } from '../describe-kernel'
import { inside } from '../namespace'
import { mustRun, runCommand } from '../run-command'
import { type KernelNode, kernelNode } from './agent-kernel'
import { type AgentFiles, type AgentProcess, agentFiles, spawnAgent, until } from './agent-process'

const objects = (device: string, generation = 1, rules = [echo]): readonly RawRecord[] => [
  attachment('web', { device }),
  binding('web', { egress: 'ping', ingress: 'ping' }),
  policy('ping', { generation, rules }),
]

describeKernel('faults in the agent’s environment', () => {
  let node: KernelNode
  let files: AgentFiles
  let agent: AgentProcess
  let directory: string

  beforeAll(() => {
    node = kernelNode()
    files = agentFiles()
    directory = mkdtempSync(join(tmpdir(), 'portolan-mishaps-'))
    node.attach('m1')
  })
  afterEach(async () => {
    agent.child.kill('SIGTERM')
    await agent.ended
  })
  afterAll(() => {
    node.close()
    files.remove()
    rmSync(directory, { recursive: true, force: true })
  })

  const generation = () => files.entry('tenant/web')?.egress?.policy?.generation
  const start = async (...more: readonly string[]): Promise<void> => {
    const own = ['--node', 'n1', '--from', files.from, '--status', files.status, '--bpffs', node.directory]
    agent = spawnAgent([...own, '--mode', 'enforce', '--metrics-listen', '127.0.0.1:0', ...more], {
      namespace: node.host,
    })
    await until('it has started', () => agent.output().includes('mode enforce'), 20_000, agent.output)
  }
  const passes = (): boolean => node.passes('m1', 'egress')

  test.each([
    [
      'full',
      (place: string): void => void runCommand(['sh', '-c', `cat /dev/zero > ${place}/filler 2>/dev/null`]),
      (place: string): void => rmSync(join(place, 'filler')),
      /ENOSPC/,
    ],
    [
      'read-only',
      (place: string): void => void mustRun(['mount', '-o', 'remount,ro', place]),
      (place: string): void => void mustRun(['mount', '-o', 'remount,rw', place]),
      /EROFS/,
    ],
  ] as const)(
    'a status directory that becomes %s does not affect enforcement, and is reported and later updated',
    async (_, spoil, mend, why) => {
      mkdirSync(files.status, { recursive: true })
      mustRun(['mount', '-t', 'tmpfs', '-o', 'size=64k', 'portolan', files.status])
      files.write(objects('m1'))
      await start()
      await until('it is told', () => generation() === 1 && passes(), 10_000, agent.output)
      spoil(files.status)
      files.write(objects('m1', 2, [rest]))
      await until('it is in force', () => !passes(), 20_000, agent.output)
      await until('it is logged', () => why.test(agent.output()), 20_000, agent.output)
      expect(agent.output()).toMatch(/the status .*web\.json cannot be written: .*; .*--status/)
      mend(files.status)
      await until('it is written', () => generation() === 2, 20_000, agent.output)
      agent.child.kill('SIGTERM')
      expect(await agent.ended).toBe(0)
      mustRun(['umount', files.status])
    },
  )

  test('with a read-only bpffs, policies stay enforced, and edits are reported as failed and applied later', async () => {
    files.write(objects('m1', 20))
    await start()
    await until('it is told', () => generation() === 20, 10_000, agent.output)
    mustRun(['mount', '-o', 'remount,ro', node.directory])
    try {
      files.write(objects('m1', 21, [rest]))
      await until('it is told', () => files.entry('tenant/web')?.egress?.state === 'Failed', 20_000, agent.output)
      expect(files.entry('tenant/web')?.egress).toMatchObject({
        policy: { generation: 20 },
        message: expect.stringMatching(/generation 21 cannot be installed: .*read-only.*\(EROFS\)/),
      })
      expect(passes()).toBe(true)
      // Deleting any interface triggers another reconciliation.
      mustRun(['ip', '-n', node.host, 'link', 'add', 'gone0', 'type', 'veth', 'peer', 'gone1'])
      mustRun(['ip', '-n', node.host, 'link', 'delete', 'gone0'])
      const why = /"msg":"opening the pin .* read-only; mount the bpffs read-write \(EROFS\)"/
      await until('it is logged', () => why.test(agent.output()), 20_000, agent.output)
      const entry = files.entry('tenant/web')
      await new Promise((resolve) => setTimeout(resolve, 5500))
      // The step is retried but reported only once.
      expect(agent.output().match(/a step failed/g)).toHaveLength(2)
      expect(files.entry('tenant/web')).toEqual(entry)
      expect(agent.output()).not.toMatch(/reconciling failed|is gone/)
      const words = ['policy', 'show', 'tenant/web', '--from', files.from, '--node', 'n1', '--bpffs', node.directory]
      const shown = runCommand(inside(node.host, [process.execPath, 'bin/portolan.js', ...words]))
      expect(shown.output).toMatch(/snapshot {2}tenant\/ping, generation 20/)
    } finally {
      mustRun(['mount', '-o', 'remount,rw', node.directory])
    }
    await until('it is made up for', () => generation() === 21 && !passes(), 20_000, agent.output)
  })

  test('an agent that exits with a read-only bpffs leaves enforcement intact and prints no false warning', async () => {
    files.write(objects('m1', 30, [rest]))
    await start()
    await until('it is told', () => generation() === 30, 10_000, agent.output)
    mustRun(['mount', '-o', 'remount,ro', node.directory])
    agent.child.kill('SIGTERM')
    expect(await agent.ended).toBe(0)
    mustRun(['mount', '-o', 'remount,rw', node.directory])
    expect(agent.output()).toMatch(
      /read-only; .*; the agent is exiting; its programs are pinned, so policies remain in effect/,
    )
    expect(agent.output()).not.toMatch(/are open/)
    expect(passes()).toBe(false)
  })

  test('policies stay enforced while the manifest directory is missing, and changes apply once it is back', async () => {
    files.write(objects('m1', 3))
    await start()
    await until('it is told', () => generation() === 3, 10_000, agent.output)
    renameSync(files.from, join(directory, 'away'))
    await until(
      'it is logged',
      () => /there is no file or directory .*remains in effect/.test(agent.output()),
      20_000,
      agent.output,
    )
    expect([passes(), generation()]).toEqual([true, 3])
    renameSync(join(directory, 'away'), files.from)
    files.write(objects('m1', 4, [rest]))
    await until('it counts', () => generation() === 4 && !passes(), 20_000, agent.output)
    // A recursive removal empties the directory first, which the agent can take for the deletion of its files.
    renameSync(files.from, join(directory, 'away'))
    writeFileSync(files.from, 'no folder any more')
    await until(
      'it is logged',
      () =>
        /from is a file now, but was a directory; restore the directory; its last valid content remains in effect/.test(
          agent.output(),
        ),
      20_000,
      agent.output,
    )
    expect([passes(), generation()]).toEqual([false, 4])
    rmSync(files.from)
    mkdirSync(files.from)
    files.write(objects('m1', 5))
    await until('it counts', () => generation() === 5 && passes(), 20_000, agent.output)
  })

  test('a 100 MB manifest file is rejected with a reason, and the agent keeps its policies and low memory use', async () => {
    files.write(objects('m1', 6))
    await start()
    await until('it is told', () => generation() === 6, 10_000, agent.output)
    const note = 'x'.repeat(330)
    const one = (index: number): string =>
      `---\napiVersion: portolan.dev/v1alpha1\nkind: TrafficPolicy\nmetadata: {namespace: n, name: p-${index}, annotations: {note: ${note}}}\nspec: {rules: [{name: a, action: Allow}]}\n`
    const text = Array.from({ length: 200_000 }, (_, index) => one(index)).join('')
    expect(text.length).toBeGreaterThan(90e6)
    writeFileSync(join(directory, 'huge'), text)
    renameSync(join(directory, 'huge'), join(files.from, 'huge.yaml'))
    await until(
      'it is logged',
      () =>
        /huge\.yaml is not used: .*more than 32 MB; include only the kinds and namespaces of this node’s attachments/.test(
          agent.output(),
        ),
      20_000,
      agent.output,
    )
    expect(passes()).toBe(true)
    files.write(objects('m1', 7, [rest]))
    await until('an edit beside it counts', () => generation() === 7 && !passes(), 20_000, agent.output)
    const memory = runCommand(['cat', `/proc/${agent.child.pid}/status`]).output
    expect(Number(/VmHWM:\s+(\d+) kB/.exec(memory)?.[1])).toBeLessThan(250_000)
    rmSync(join(files.from, 'huge.yaml'))
  })

  test.each(['SIGTERM', 'SIGINT', 'SIGHUP'] as const)(
    '%s during installation exits with status 0, and the next agent continues',
    async (signal) => {
      files.write(objects('m1', 10))
      await start()
      await until('it is told', () => generation() === 10, 10_000, agent.output)
      for (let edit = 11; edit < 16; edit++)
        files.write(objects('m1', edit, edit % 2 === 0 ? [rest] : [echo, { ...rest, name: `r${edit}` }]))
      agent.child.kill(signal)
      expect(await agent.ended).toBe(0)
      expect(agent.output()).toMatch(
        new RegExp(`"signal":"${signal}".*shutting down; installed policies remain in effect`),
      )
      expect(node.pins()).toHaveLength(2)
      await start()
      await until('it is told', () => generation() === 15, 10_000, agent.output)
      expect([passes(), node.pins().length]).toEqual([true, 2])
      expect(agent.output()).not.toMatch(/"level":"error"/)
    },
  )
})

describeKernel('an interface changes while its policy is being installed', () => {
  test.each([
    ['create tp_snapshot', 'vanishes', (host: string) => ['ip', '-n', host, 'link', 'delete', 'q1']],
    ['fill snapshot', 'vanishes', (host: string) => ['ip', '-n', host, 'link', 'delete', 'q1']],
    ['swap snapshot', 'vanishes', (host: string) => ['ip', '-n', host, 'link', 'delete', 'q1']],
    ['swap snapshot', 'is renamed', (host: string) => ['ip', '-n', host, 'link', 'set', 'q1', 'name', 'q2']],
    [
      'swap snapshot',
      'is moved',
      (host: string, other: string) => ['ip', '-n', host, 'link', 'set', 'q1', 'netns', other],
    ],
  ] as const)(
    'if during the step "%s" the interface %s, nothing is left behind and other interfaces work',
    async (step, what, command) => {
      const node = kernelNode()
      const world = agentWorld(node)
      for (const name of ['q1', 'q9']) node.attach(name)
      const both = (generation: number): RawRecord[] => [
        attachment('web', { device: 'q1' }),
        binding('web', { egress: 'ping', ingress: 'ping' }),
        attachment('other', { device: 'q9' }),
        binding('other', { egress: 'ping', ingress: 'ping' }),
        policy('ping', { generation }),
      ]
      await world.set(both(1))
      await world.start({ mode: 'enforce' })
      let isDone = false
      node.steps.before = (now) => {
        if (isDone || now !== step) return
        isDone = true
        mustRun(command(node.host, node.workload))
      }
      await world.set(both(2))
      expect(isDone).toBe(true)
      node.steps.before = undefined
      await world.hear({ name: 'q1', mayBeGone: true })
      expect(world.entry('tenant/other')?.egress).toMatchObject({ state: 'Applied', policy: { generation: 2 } })
      expect(node.passes('q9', 'egress')).toBe(true)
      const isGone = what === 'vanishes'
      expect(node.pins()).toHaveLength(isGone ? 2 : 4)
      expect(world.entry('tenant/web')?.egress?.state).toBe(isGone ? 'Pending' : 'Applied')
      expect(world.logged.join()).not.toMatch(/this is a bug/)
      if (what === 'is renamed') {
        const { workload } = node.addressesOf('q1')
        expect(runCommand(inside(node.host, ['ping', '-n', '-c', '1', '-W', '1', workload])).ok).toBe(true)
      }
      await world.stop()
      node.close()
    },
  )
})
