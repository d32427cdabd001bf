/** The kernel as a decider beside our own, where the machine lets it be asked. */
import { Failure } from '#base/failure'
import type { CompiledPolicy } from '#bpf/traffic-policy/compile-policy'
import type { PacketEvaluator } from '#bpf/traffic-policy/explain-packet'
import type { Io } from '../io'

export type OpenEvaluators = { readonly deciders: readonly PacketEvaluator[]; readonly close: () => void }

const none: OpenEvaluators = { deciders: [], close: () => {} }

/** Only root may load programs; where the kernel refuses for another reason, the two others answer alone. */
export async function openKernelEvaluators(
  { mayAskKernel = false }: Io,
  compiled: CompiledPolicy,
): Promise<OpenEvaluators> {
  if (!mayAskKernel || process.platform !== 'linux' || process.geteuid?.() !== 0) return none
  try {
    // The native module is loaded by those alone who use it.
    const { openKernelEvaluator: openPolicyDecider } = await import('#kernel/datapath/policy-evaluator')
    const kernel = openPolicyDecider(compiled)
    return { deciders: [{ name: 'kernel', decide: kernel.decide }], close: kernel.close }
  } catch (error) {
    if (error instanceof Failure) return none
    throw error
  }
}
