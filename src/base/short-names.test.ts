import { expect, test } from 'vitest'
import { shortNamesAmong } from './short-names'

const shorten = shortNamesAmong(['shop/StatefulSet/db', 'shop/Deployment/web', 'shop/CronJob/web', 'lab/Deployment/db'])

test.each([
  ['shop/StatefulSet/db', 'shop/db'],
  ['shop/Deployment/web', 'shop/deployment/web'],
  ['shop/Deployment/db', 'shop/deployment/db'],
  ['other/Job/once', 'other/once'],
  ['external:10.0.0.0/8', 'external:10.0.0.0/8'],
  ['any-workload', 'any-workload'],
])('%s is printed as %s', (id, name) => {
  expect(shorten(id)).toBe(name)
})
