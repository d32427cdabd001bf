import { expect, test } from 'vitest'
import { dumpForKubectl } from '#base/kubectl-yaml'
import { printCompact } from './compact-yaml'

const printers = [(value) => dumpForKubectl(value, {}), (value) => printCompact(value, 5)]

test.each(['08_16', '0o17', '0O17', '0X1f', '0B11', '1_', '1e3', '1_e3', '0_x1', '089'])('%s is quoted', (shift) => {
  for (const print of printers) expect(print({ shift })).toBe(`shift: '${shift}'\n`)
})

test.each(['10.0.0.0/8', '1.2.3', '8-16', 'v1', '1e', '0xg'])('%s stays plain, and so does a number', (shift) => {
  for (const print of printers) expect(print({ shift, port: 80 })).toBe(`shift: ${shift}\nport: 80\n`)
})
