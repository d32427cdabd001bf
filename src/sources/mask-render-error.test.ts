import { expect, test } from 'vitest'
import { maskRenderError } from './mask-render-error'

test.each([
  ['token: hunter2 is too short', 'token: *** is too short'],
  ['dbPassword: "two words" is invalid', 'dbPassword: *** is invalid'],
  [`cannot use ghp_${'x'.repeat(20)} here`, 'cannot use *** here'],
  ['missing key: replicas', 'missing key: replicas'],
  ['literal sources [hunter2]', 'a literal of a generator is not a key, an equals sign and a value'],
])('the error %j is shown as %j', (error, shown) => {
  expect(maskRenderError(error)).toBe(shown)
})
