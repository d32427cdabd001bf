import { describe, expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { copyOfCase } from '../support/review-copy'

const inputs = '-n kiln --from ./cluster.yaml --flows ./flows.jsonl --flows ./outside.jsonl'
const decisions = 'closed/portolan-decisions.txt'
const ofGlaze = 'closed/kiln.glaze-statefulset.networkpolicy.yaml'
const week = [18, 19, 20, 21, 22]

/** Flows of kiln/glaze to a server outside the cluster, on each of these days of November. */
function callsTo(address: string, days: readonly number[], dnsName?: string): string {
  const workload = { kind: 'StatefulSet', name: 'glaze' }
  const pod = { namespace: 'kiln', name: 'glaze-0', address: '10.8.0.11', workload, labels: { app: 'glaze' }, port: 0 }
  const peer = { kind: null, address, port: 443, dnsName }
  const lines = days.map((day) => {
    const time = `2026-11-${day}T05:00:00Z`
    const use = { firstSeen: time, lastSeen: time, hits: 40 }
    return `${JSON.stringify({ ...use, direction: 'EGRESS', protocol: 'TCP', decision: 'ALLOW', pod, peer })}\n`
  })
  return lines.join('')
}

async function withCalls(calls: string, options = '') {
  const copy = copyOfCase('kiln')
  copy.write('outside.jsonl', calls)
  const decide = (words: string, ...more: string[]) =>
    copy.review(`./closed ${inputs}${options} ${words}`.trim(), ...more)
  const { items } = await decide('')
  return { ...copy, decide, idOf: (text: string) => items.find(({ title }) => title.includes(text)).id }
}

const idOfAddress = (address: string): string => itemId('denied', 'kiln', `kiln/StatefulSet/glaze ${address} 443/TCP`)

describe('one address of an offered range', () => {
  const calls = week.flatMap((day) => [day, day + 40].map((host) => callsTo(`52.10.4.${host}`, [day]))).join('')

  test.each([
    ['after the range is allowed', ['--allow RANGE', '--deny ADDRESS']],
    ['in the command that allows the range', ['--allow RANGE --deny ADDRESS']],
    ['before the range is allowed', ['--deny ADDRESS', '--allow RANGE']],
  ])('can be denied %s', async (_, commands) => {
    const { decide, read, idOf } = await withCalls(calls)
    for (const words of commands)
      await decide(words.replace('RANGE', idOf('kiln/glaze')).replace('ADDRESS', idOfAddress('52.10.4.20')))
    expect(read(ofGlaze)).toMatch(/cidr: 52.10.4.0\/24,?\s+except:[\s[-]+52.10.4.20\/32/)
    expect(await decide('')).toMatchObject({ code: 0, items: [] })
  })
})

const provider = callsTo('203.0.114.7', week, 'pay.example.com')
const stranger = callsTo('198.51.101.99', [22])

describe('the accepted rule for the internet', () => {
  async function withInternet() {
    const copy = await withCalls(provider + stranger)
    const internet = itemId('denied', '', `internet ${copy.idOf('pay')}`)
    return { ...copy, internet, address: copy.idOf('198.51.101.99') }
  }

  test('stays accepted, with its reason, when an address is denied', async () => {
    const { decide, read, internet, address } = await withInternet()
    await decide(`--allow ${internet}`, '--reason', 'payments')
    expect(await decide(`--deny ${address}`)).toMatchObject({ code: 0, items: [] })
    expect(read(ofGlaze)).toContain('198.51.101.99/32')
    expect(read(decisions).match(/^accept .*the internet.*/gm)).toEqual([expect.stringContaining('reason="payments"')])
  })

  test('leaves out an address that the same command denies', async () => {
    const { decide, read, internet, address } = await withInternet()
    expect(await decide(`--allow ${internet} --deny ${address}`)).toMatchObject({ code: 0, items: [] })
    expect(read(ofGlaze)).toContain('198.51.101.99/32')
  })

  async function widenedByHand() {
    const copy = await withInternet()
    await copy.decide(`--allow ${copy.internet}`)
    copy.write(ofGlaze, copy.read(ofGlaze).replace('169.254.0.0/16', '169.254.0.0/17'))
    return copy
  }

  test('stops a denial after the user has widened it', async () => {
    const { decide, address } = await widenedByHand()
    expect(await decide(`--deny ${address}`)).toMatchObject({ code: 2, err: expect.stringContaining('no line has') })
  })

  test('takes its acceptance with it, even if its peers have changed', async () => {
    const { decide, read, policies, internet } = await widenedByHand()
    await decide(`--remove ${internet}`)
    expect(Object.values(policies('closed')).join('')).not.toContain('0.0.0.0/0')
    expect(read(decisions)).not.toContain('the internet')
  })
})

test('the summary has a denied connection whose verdict is unknown, and says so', async () => {
  const { decide, run, idOf } = await withCalls(provider + stranger, ' --semantics cilium')
  expect(await decide(`--allow ${idOf('pay')} --deny ${idOf('198.51.101.99')}`)).toMatchObject({ code: 0 })
  const { out } = await run(`policy review ./closed ${inputs} --semantics cilium`)
  expect(out.replaceAll(/\s+/g, ' ')).toContain(
    '198.51.101.99:443, blocked by a deny line, but a rule may still allow it',
  )
})
