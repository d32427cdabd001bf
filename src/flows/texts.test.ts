import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { canonicalAddress, canonicalAddresses, classifyAddress } from './address'
import { parseInstant, printDay, printInstant, printWithoutZone } from './instant'
import { workloadOwningPod } from './pod-workload'
import { stableLabels } from './stable-labels'

describe('addresses', () => {
  test.each([
    ['FD00:0:0:0:0:0:0:9', 'fd00::9'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['::FFFF:10.0.0.1', '10.0.0.1'],
    ['::ffff:0a00:0001', '10.0.0.1'],
    ['0:0:0:0:0:ffff:10.0.0.1', '10.0.0.1'],
    ['0000:0000::ffff:a00:1', '10.0.0.1'],
    ['::1', '::1'],
    ['::10.0.0.1', '::a00:1'],
    ['::ffff:ffff:ffff', '255.255.255.255'],
    ['2001:db8::ffff:1:2', '2001:db8::ffff:1:2'],
    ['10.0.0.1', '10.0.0.1'],
  ])('%s is canonicalized to %s', (text, canonical) => {
    expect(canonicalAddress(text)).toBe(canonical)
  })

  test.each([
    '',
    'None',
    'fe80::1%eth0',
    '10.0.0.1/32',
    '010.0.0.1',
    ' 10.0.0.1',
    '10.0.0.1 ',
    '::ffff:010.0.0.1',
    '1:2:3',
  ])('%j is not an address and is left unchanged', (text) => {
    expect(canonicalAddress(text)).toBe(text)
    expect(classifyAddress(text)).toBe('not-an-address')
  })

  test('a canonical address is its own canonical form', () => {
    fc.assert(
      fc.property(fc.oneof(fc.ipV4(), fc.ipV6()), (text) => {
        const canonical = canonicalAddress(text)
        expect(canonicalAddress(canonical)).toBe(canonical)
      }),
      { seed: 4 },
    )
  })

  test('a pod’s address list is canonicalized in order, without blanks or duplicates', () => {
    expect(canonicalAddresses(['10.0.0.9', '', ' ', 'FD00::9', '::ffff:10.0.0.9', 'fd00:0::9'])).toEqual([
      '10.0.0.9',
      'fd00::9',
    ])
  })

  test('addresses are classified as private or public', () => {
    for (const text of [
      '10.1.2.3',
      '172.31.0.1',
      '192.168.1.1',
      '100.64.0.1',
      '0.1.2.3',
      '127.0.0.1',
      '169.254.1.1',
      '224.0.0.1',
    ])
      expect([text, classifyAddress(text)]).toEqual([text, 'private'])
    for (const text of ['::', '::1', '::2', 'fc00::1', 'fdff::1', 'fe80::1', 'ff02::1', '255.255.255.255'])
      expect([text, classifyAddress(text)]).toEqual([text, 'private'])
    for (const text of ['8.8.8.8', '172.32.0.1', '100.128.0.1', '2001:db8::1', '64:ff9b::1', '223.255.255.255'])
      expect([text, classifyAddress(text)]).toEqual([text, 'internet'])
  })
})

describe('timestamps', () => {
  test('times are parsed with an offset, with Z, or without a zone', () => {
    const wanted = Date.parse('2026-07-23T10:00:00Z') * 1000
    for (const text of [
      '2026-07-23T12:00:00+02:00',
      '2026-07-23T10:00:00Z',
      '2026-07-23T10:00:00',
      '2026-07-23T12:00:00 02:00',
    ])
      expect([text, parseInstant(text)]).toEqual([text, wanted])
  })

  test.each([
    'yesterday',
    '2026-07-23',
    '1690000000',
    '2026-13-01T00:00:00',
    '2026-02-29T00:00:00',
    '2026-07-23T24:00:00',
    '',
  ])('%j is not a valid time', (text) => {
    expect(parseInstant(text)).toBeUndefined()
  })

  test('a fraction is kept to the microsecond and printed when there is one', () => {
    const instant = parseInstant('2026-07-23T09:14:02.118377')
    expect(instant).toBe(Date.parse('2026-07-23T09:14:02Z') * 1000 + 118_377)
    expect(printWithoutZone(instant ?? 0)).toBe('2026-07-23T09:14:02.118377')
    expect(printInstant(parseInstant('2026-07-23T09:14:02.5Z') ?? 0)).toBe('2026-07-23T09:14:02.500Z')
    expect(printDay(instant ?? 0)).toBe('2026-07-23')
  })

  test('a printed time parses back to the same instant', () => {
    fc.assert(
      fc.property(fc.integer({ min: -62e15, max: 8e15 }), (instant) => {
        expect(parseInstant(printInstant(instant))).toBe(instant)
        expect(parseInstant(printWithoutZone(instant))).toBe(instant)
        expect(parseInstant(printInstant(instant).replace('T', 't'))).toBe(instant)
      }),
      { seed: 4 },
    )
  })

  test('a timestamp with one random character changed parses the same with an uppercase or lowercase T', () => {
    const letter = fc.constantFrom(...'0123456789-:.TZ /a')
    const times = fc.tuple(fc.integer({ min: -62e15, max: 8e15 }), fc.nat(26), letter)
    fc.assert(
      fc.property(times, ([instant, place, one]) => {
        const text = printInstant(instant)
        const changed = `${text.slice(0, place)}${one}${text.slice(place + 1)}`
        fc.pre(changed[10] === 'T')
        expect([changed, parseInstant(changed)]).toEqual([changed, parseInstant(changed.replace('T', 't'))])
      }),
      { seed: 4, numRuns: 2000 },
    )
  })
})

describe('workload owners', () => {
  const owner = (kind: string, name: string) => [{ kind, name, isController: true }]

  test('a ReplicaSet maps to its Deployment by the template hash, and to itself without one', () => {
    expect(
      workloadOwningPod({ owners: owner('ReplicaSet', 'web-7d9f'), labels: { 'pod-template-hash': '7d9f' } }),
    ).toEqual({
      kind: 'Deployment',
      name: 'web',
    })
    expect(workloadOwningPod({ owners: owner('ReplicaSet', 'web-7d9f'), labels: {} })).toEqual({
      kind: 'ReplicaSet',
      name: 'web-7d9f',
    })
  })

  test('a Job maps to its CronJob by the timestamp in its name, and to itself without one', () => {
    expect(workloadOwningPod({ owners: owner('Job', 'backup-29384756'), labels: {} })).toEqual({
      kind: 'CronJob',
      name: 'backup',
    })
    expect(workloadOwningPod({ owners: owner('Job', 'migrate-1'), labels: {} })).toEqual({
      kind: 'Job',
      name: 'migrate-1',
    })
  })

  test('the owner’s ownerReference takes precedence over a workload guessed from its name', () => {
    const pod = { owners: owner('Job', 'backup-29384756'), labels: {}, ownersOfOwner: owner('Workflow', 'nightly') }
    expect(workloadOwningPod(pod)).toEqual({ kind: 'Workflow', name: 'nightly' })
  })

  test('a StatefulSet is its pods’ workload, and bare and static pods have none', () => {
    expect(workloadOwningPod({ owners: owner('StatefulSet', 'db'), labels: {} })).toEqual({
      kind: 'StatefulSet',
      name: 'db',
    })
    expect(workloadOwningPod({ owners: [], labels: {} })).toBeNull()
    expect(workloadOwningPod({ owners: owner('Node', 'worker-1'), labels: {} })).toBeNull()
  })
})

test('revision, replica and topology labels are not treated as stable labels', () => {
  const labels = {
    tier: 'front',
    app: 'web',
    'pod-template-hash': 'x',
    'controller-revision-hash': 'x',
    'controller-uid': 'x',
    'job-name': 'x',
    'batch.kubernetes.io/job-name': 'x',
    'batch.kubernetes.io/controller-uid': 'x',
    'statefulset.kubernetes.io/pod-name': 'x',
    'topology.kubernetes.io/zone': 'x',
    'failure-domain.beta.kubernetes.io/region': 'x',
  }
  expect(Object.entries(stableLabels(labels))).toEqual([
    ['app', 'web'],
    ['tier', 'front'],
  ])
})
