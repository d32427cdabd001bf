/** The per-interface program, which stores its slot and tail-calls the shared program. */
import { assemble, type Program } from '#bpf/assembler/assemble'
import { createAssembler, reg } from '#bpf/assembler/assembler'
import { configLayout, modeNumbers } from '../datapath-maps'
import { context } from './frame'

/**
 * Slots, unlike interface indexes, are unique across network namespaces. The tail call also lets one map update upgrade
 * every interface.
 */
export function dispatchProgram(slot: number, programNumber: number): Program {
  const a = createAssembler()
  const passes = a.newLabel('passes')
  a.loadMapValue(2, 'config', 0)
  a.load('u32', 3, 2, configLayout.mode)
  a.jumpIf('eq', 3, modeNumbers.off, passes)
  a.mov(4, slot)
  a.store('u32', 1, context.slot, reg(4))
  a.loadMap(2, 'programs')
  a.mov(3, programNumber)
  a.call('tail_call')
  // Reached only if the program array is empty. In enforce mode, the packet is dropped.
  a.loadMapValue(2, 'config', 0)
  a.load('u32', 3, 2, configLayout.mode)
  a.jumpIf('ne', 3, modeNumbers.enforce, passes)
  a.mov(0, 2)
  a.exit()
  a.place(passes)
  a.mov(0, -1)
  a.exit()
  return assemble(a.listing)
}
