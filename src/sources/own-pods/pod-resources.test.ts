import { expect, test } from 'vitest'
import { fitResources, mebibyte } from './pod-resources'

const wanted = { cpu: 100, memory: 128 * mebibyte }
const rangeOf = (limit: object) => ({ spec: { limits: [{ type: 'Container', ...limit }] } })

test('without a LimitRange, a pod requests nothing and needs no CPU limit', () => {
  expect(fitResources(wanted, []).withoutCpuLimit).toEqual({
    requests: { cpu: '0m', memory: '0' },
    limits: { memory: '128Mi' },
  })
})

test('a default CPU limit is replaced by the smaller one that the pod needs', () => {
  expect(fitResources(wanted, [rangeOf({ default: { cpu: '500m' } })])).toMatchObject({
    withoutCpuLimit: undefined,
    complete: { limits: { cpu: '100m' } },
  })
})

test.each<[string, object[], string]>([
  ['a minimum', [{ min: { cpu: '10m', memory: '16Mi' } }], '10m 16Mi 100m 128Mi'],
  ['a minimum above the limit', [{ min: { cpu: '1', memory: '1G' } }], '1000m 1000000000 1000m 1000000000'],
  ['a maximum below the limit', [{ max: { cpu: '0.05', memory: '64Mi' } }], '0m 0 50m 64Mi'],
  ['a ratio', [{ maxLimitRequestRatio: { cpu: '3', memory: '2' } }], '34m 64Mi 100m 128Mi'],
  ['two ranges', [{ min: { cpu: '10m' } }, { type: 'Pod', min: { cpu: '2e-2' } }], '20m 0 100m 128Mi'],
  ['a range for volumes', [{ type: 'PersistentVolumeClaim', min: { memory: '1Gi' } }], '0m 0 100m 128Mi'],
])('%s', (_, limits, expected) => {
  const { requests, limits: chosen } = fitResources(wanted, limits.map(rangeOf)).complete
  expect([requests?.cpu, requests?.memory, chosen?.cpu, chosen?.memory].join(' ')).toBe(expected)
})
