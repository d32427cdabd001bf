import fc from 'fast-check'
import { expect, test } from 'vitest'
import { arbitraryPacket, arbitrarySpec, policyOf } from '../../../../test/random/arbitrary-traffic-policy'
import { seedOfRun } from '../../../../test/random/random'
import { hasSameContent } from '../../../../test/support/model-shortcuts'
import { buildPolicySnapshot } from './build-snapshot'
import { compilePolicy } from './compile-policy'
import { encodeSnapshot } from './encode-snapshot'
import { evaluateEntries } from './evaluate-entries'
import { evaluatePolicy } from './evaluate-policy'
import { parseSnapshot } from './parse-snapshot'
import { isSameDecision } from './policy-packet'

// A failure prints its seed and a minimal policy and packet. Set PORTOLAN_SEED to repeat a run.
const seed = seedOfRun()

test('a policy and its compiled entries give the same verdict, reason and rule for 10,000 random cases', () => {
  const met = { rule: 0, no_match: 0, fragment: 0, unsupported: 0, over: 0 }
  fc.assert(
    fc.property(arbitrarySpec, fc.array(arbitraryPacket, { minLength: 1, maxLength: 3 }), (spec, packets) => {
      const compilation = compilePolicy(policyOf(spec))
      if (compilation.kind === 'refused') {
        // These policies can fail to compile only by having too many entries.
        expect(compilation.problems[0]?.message).toMatch(/compiled entries, but only 256 fit/)
        met.over++
        return
      }
      for (const packet of packets) {
        const decision = evaluatePolicy(spec, packet)
        const compiled = evaluateEntries(compilation.compiled, packet)
        if (!isSameDecision(compiled, decision)) expect(compiled).toEqual(decision)
        met[decision.reason as keyof typeof met]++
      }
    }),
    { numRuns: 10_000, seed },
  )
  // Require every outcome to occur, because agreeing only on denials would prove little.
  expect(Math.min(met.rule, met.no_match, met.fragment, met.unsupported)).toBeGreaterThan(100)
})

test('a compiled policy round-trips through its snapshot, and compiling it twice gives the same content', () => {
  fc.assert(
    fc.property(arbitrarySpec, fc.nat({ max: 1000 }), (spec, row) => {
      const [one, other] = [compilePolicy(policyOf(spec)), compilePolicy(policyOf(structuredClone(spec)))]
      if (one.kind === 'refused' || other.kind === 'refused') return
      const place = { token: 7n, direction: 'egress', binding: 1, publication: 1 } as const
      const snapshot = buildPolicySnapshot(one.compiled, { ...place, counterRows: spec.rules.map((_, at) => at) })
      const again = buildPolicySnapshot(other.compiled, { ...place, counterRows: spec.rules.map((_, at) => at + row) })
      expect(parseSnapshot(encodeSnapshot(snapshot))).toEqual(snapshot)
      expect(hasSameContent(snapshot, again)).toBe(true)
    }),
    { numRuns: 100, seed },
  )
})
