import { spawn } from 'node:child_process'
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { openBpf } from '#agent/kernel/bpf/bpf-sys'
import { mountBpffs } from '#agent/kernel/bpf/bpffs'
import { openAttacher } from '#agent/kernel/datapath/datapath'
import { readNodeMode } from '#agent/kernel/datapath/node-mode'
import { pinDirectoriesOfVersion } from '#agent/kernel/datapath/tables'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { type AgentWorld, agentWorld } from '../../agent/agent-fixture'
import { attachment, binding, echo, policy, rest } from '../../agent/traffic-objects'
import { unmountEverywhere } from '../datapath/bpffs-directory'
import { describeKernel } from '../describe-kernel'
import { faultEnvironment } from '../faults'
import { endWithUs, inside } from '../namespace'
import { runCommand, sleep } from '../run-command'
import { type KernelNode, kernelNode } from './agent-kernel'
import { agentFiles, spawnAgent, until } from './agent-process'

const objects = (device: string, generation = 1, rules = [echo]): readonly RawRecord[] => [
  attachment('web', { device }),
  binding('web', { egress: 'ping' }),
  policy('ping', { generation, rules }),
]

for (const hooks of ['tcx', 'clsact'] as const)
  describeKernel(`bpffs is unmounted and mounted again (${hooks})`, () => {
    let node: KernelNode
    let world: AgentWorld
    let count = 0
    let device = ''

    beforeAll(() => {
      node = kernelNode()
    })
    beforeEach(async () => {
      if (hooks === 'clsact') node.faults.add('no-tcx')
      count += 1
      device = `b${count}`
      node.attach(device)
      world = agentWorld(node)
      await world.set(objects(device))
      await world.start({ mode: 'enforce' })
      expect(verdicts()).toEqual({ egress: true, ingress: false })
    })
    afterEach(async () => {
      await world.stop()
      node.faults.clear()
      node.unlink(device)
    })
    afterAll(() => node.close())

    const verdicts = () => ({ egress: node.passes(device, 'egress'), ingress: node.passes(device, 'ingress') })
    /** Continuously sends denied traffic. The result gives how much arrived, and whether it arrives without a policy. */
    const sendDenied = (): (() => { readonly arrived: number; readonly arrivesWithout: boolean }) => {
      const { workload } = node.addressesOf(device)
      const [program = '', ...args] = inside(node.host, ['ping', '-n', '-q', '-i', '0.005', '-W', '1', workload])
      const child = spawn(program, args, { stdio: 'ignore' })
      endWithUs(child)
      const before = receivedEchos(node)
      return () => {
        const arrived = receivedEchos(node) - before
        node.setMode('off')
        sleep(100)
        const arrivesWithout = receivedEchos(node) - before > 5
        node.setMode('enforce')
        child.kill('SIGKILL')
        return { arrived, arrivesWithout }
      }
    }
    const unmount = (): void => unmountEverywhere(node.directory)
    const mount = (): void => mountBpffs(openBpf(), node.directory)
    const egress = () => world.entry('tenant/web')?.egress
    const hits = () =>
      world
        .agent()
        .view()
        .interfaces[0]?.directions.find(({ direction }) => direction === 'egress')?.installed?.rules?.[0]?.hits

    test('after an unmount, enforcement continues, the status explains the loss, and a new mount restores everything', async () => {
      const denied = sendDenied()
      unmount()
      await world.advance(300)
      expect(egress()).toMatchObject({
        state: 'Applied',
        policy: { generation: 1 },
        message: expect.stringMatching(
          /is no longer a bpffs, and the datapath pins are lost.*installed policies remain in effect while this agent runs, but cannot be updated.*mount -t bpf bpf .*portolan-bpffs-.*pinned again/,
        ),
      })
      expect(world.entry('tenant/web')?.mode).toBe('Enforce')
      expect(world.agent().problem()).toMatch(/is no longer a bpffs, and the datapath pins are lost/)
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.set(objects(device, 2, [rest]))
      expect(egress()).toMatchObject({
        state: 'Failed',
        policy: { generation: 1 },
        message: expect.stringMatching(
          /generation 2 cannot be installed: .*is no longer a bpffs, and the datapath pins are lost.*mount -t bpf bpf/,
        ),
      })
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.set(objects(device))
      const counted = hits()
      expect(readNodeMode({ directory: node.directory })).toMatchObject({
        mode: 'unknown',
        reasons: [
          expect.stringMatching(
            /is not on a bpffs.*, so its state cannot be read; a running agent keeps enforcing; mount a bpffs/,
          ),
        ],
      })
      mount()
      await world.advance(5)
      expect(egress()).toMatchObject({ state: 'Applied', policy: { generation: 1 } })
      expect(egress()).not.toHaveProperty('message')
      expect(world.agent().problem()).toBeUndefined()
      expect(node.pins().length).toBe(2)
      await world.stop()
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      const logged = world.logged.length
      await world.start()
      expect(world.logged.slice(logged)).not.toContain('reconciled')
      expect([world.entry('tenant/web')?.mode, hits()]).toEqual(['Enforce', (counted ?? 0n) + 1n])
      expect(denied()).toEqual({ arrived: 0, arrivesWithout: true })
      expect(verdicts()).toEqual({ egress: true, ingress: false })
    })

    test('after bpffs is remounted between reconciliations, the agent pins everything again before it exits', async () => {
      unmount()
      mount()
      await world.stop()
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      expect(node.pins().length).toBe(2)
    })

    test('an agent that exits while bpffs is unmounted logs whether its interfaces lose protection', async () => {
      unmount()
      await world.stop()
      expect(world.logged.join()).toMatch(
        /is no longer a bpffs, and the datapath pins are lost.*the agent is exiting, which detaches its TCX programs: their interfaces are unprotected/,
      )
      // The kernel releases the pins of a lazily unmounted bpffs in the background, and their links only after that.
      await expect.poll(() => verdicts().ingress).toBe(hooks === 'tcx')
      mount()
      node.unlink(device)
      node.reopen()
      node.setMode('enforce')
    })

    test('a removed pin directory is recreated with its contents on the next reconciliation', async () => {
      const { root } = pinDirectoriesOfVersion(node.directory)
      const before = readdirSync(root, { recursive: true }).length
      const denied = sendDenied()
      rmSync(root, { recursive: true })
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.advance(300)
      expect(readdirSync(root, { recursive: true }).length).toBe(before)
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.stop()
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.start()
      expect(world.entry('tenant/web')).toMatchObject({ mode: 'Enforce', egress: { state: 'Applied' } })
      expect(denied()).toEqual({ arrived: 0, arrivesWithout: true })
      expect(verdicts()).toEqual({ egress: true, ingress: false })
    })

    test.each(['tp_tables', 'tp_links', 'tp_programs', 'tp_snapshots'])(
      'removed pins (%s) are recreated, and no traffic is let through meanwhile',
      async (directory) => {
        const place = join(pinDirectoriesOfVersion(node.directory).root, directory)
        const before = readdirSync(place).sort()
        for (const name of before) rmSync(join(place, name))
        await world.hear({ mayBeGone: true })
        expect(verdicts()).toEqual({ egress: true, ingress: false })
        await world.advance(300)
        expect(readdirSync(place).sort()).toEqual(before)
        await world.stop()
        expect(verdicts()).toEqual({ egress: true, ingress: false })
      },
    )

    test('an interface deleted while bpffs is unmounted is noticed and not restored', async () => {
      unmount()
      node.unlink(device)
      await world.hear({ name: device, mayBeGone: true })
      expect(egress()?.state).toBe('Pending')
      mount()
      await world.advance(5)
      expect(node.pins()).toEqual([])
      expect(readdirSync(pinDirectoriesOfVersion(node.directory).links)).toEqual([])
    })

    test('the agent adopts an interface that the CNI plugin attached on the new mount, without a gap in enforcement', async () => {
      unmount()
      await world.advance(300)
      mount()
      const other = `${device}o`
      const attacher = openAttacher({ directory: node.directory })
      attacher.startMode('enforce')
      attacher.close()
      node.attachAnew(other)
      expect(node.passes(other, 'egress')).toBe(false)
      await world.set([
        ...objects(device),
        attachment('other', { device: other }),
        binding('other', { egress: 'ping', ingress: 'ping' }),
      ])
      await world.advance(5)
      expect(world.entry('tenant/other')?.egress?.state).toBe('Applied')
      expect([node.passes(other, 'egress'), node.passes(other, 'ingress')]).toEqual([true, true])
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      const left = readdirSync(node.directory).filter((name) => !name.endsWith('.debug'))
      expect(left).toEqual([basename(pinDirectoriesOfVersion(node.directory).root)])
      node.unlink(other)
    })

    test('pins left by an interrupted process are adopted at startup without a gap in enforcement', async () => {
      await world.stop()
      const { root } = pinDirectoriesOfVersion(node.directory)
      renameSync(root, `${root}-aside-1`)
      const denied = sendDenied()
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.start({ mode: 'enforce' })
      await world.advance(5)
      expect(world.logged.join()).toMatch(
        /took over the interfaces, but not the mode, of another datapath in the same directory/,
      )
      expect(egress()?.state).toBe('Applied')
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      const left = readdirSync(node.directory).filter((name) => !name.endsWith('.debug'))
      expect(left).toEqual([basename(root)])
      node.reopen()
      expect(denied()).toEqual({ arrived: 0, arrivesWithout: true })
    })

    test('attaching an interface fails with an explanation if it still has programs whose pins were lost', async () => {
      unmount()
      mount()
      expect(() => node.attachAnew(device)).toThrow(
        new RegExp(`${device} has programs of another datapath.*bpffs was unmounted.*agent.*pins them again`),
      )
      expect(
        existsSync(pinDirectoriesOfVersion(node.directory).links)
          ? readdirSync(pinDirectoriesOfVersion(node.directory).links)
          : [],
      ).toEqual([])
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      await world.advance(300)
      expect(verdicts()).toEqual({ egress: true, ingress: false })
      expect(egress()).not.toHaveProperty('message')
    })
  })

for (const hooks of ['tcx', 'clsact'] as const)
  describeKernel(`the agent exits while bpffs is unmounted (${hooks})`, () => {
    test('the next agent reports the lost mode and interfaces, and lists those that still have programs', async () => {
      const node = kernelNode()
      const files = agentFiles()
      if (hooks === 'clsact') node.faults.add('no-tcx')
      node.attach('m1')
      files.write(objects('m1'))
      const environment = hooks === 'clsact' ? faultEnvironment('no-tcx') : {}
      const argv = ['--node', 'n1', '--from', files.from, '--status', files.status, '--bpffs', node.directory]
      const start = (...more: string[]) =>
        spawnAgent([...argv, '--metrics-listen', 'none', ...more], { namespace: node.host, environment })
      const egress = () => files.entry('tenant/web')?.egress
      const first = start('--mode', 'enforce')
      await until('it is published', () => egress()?.state === 'Applied', 20_000, first.output)
      first.child.kill('SIGKILL')
      await first.ended
      unmountEverywhere(node.directory)
      mountBpffs(openBpf(), node.directory)
      const next = start()
      await until('the status tells', () => egress()?.state === 'Pending', 20_000, next.output)
      expect(files.entry('tenant/web')?.mode).toBe('Off')
      // The log line is written after the status.
      const lost = /nothing is enforced: the new datapath.*enforce, was lost.*portolan agent mode enforce/
      await until('the log tells', () => lost.test(next.output()), 20_000, next.output)
      if (hooks === 'clsact') {
        // Filters outlive the agent, together with the maps that they use.
        expect(egress()?.message).toMatch(/m1 has programs of another datapath.*otherwise recreate the interface/)
        expect(() => node.attachAnew('m1')).toThrow(/m1 has programs of another datapath/)
        expect([node.passes('m1', 'egress'), node.passes('m1', 'ingress')]).toEqual([true, false])
      } else {
        expect(egress()?.message).toMatch(/m1 is not attached to the datapath yet; attach it/)
      }
      next.child.kill('SIGTERM')
      expect(await next.ended).toBe(0)
      node.close()
      files.remove()
    })
  })

/** Counts the echo requests that reached the workload. */
function receivedEchos(node: KernelNode): number {
  const lines = runCommand(inside(node.workload, ['cat', '/proc/net/snmp'])).output.split('\n')
  const [names = '', numbers = ''] = lines.filter((line) => line.startsWith('Icmp:'))
  return Number(numbers.split(' ')[names.split(' ').indexOf('InEchos')])
}
