/** The steps of the `portolan demo` tour that follow its table of connections. */
import { unattributedAddress, unattributedFlowTime } from './demo-day'

export type TourStep = {
  readonly title: string
  readonly description: string
  /**
   * A command line with placeholders: `SAMPLE` for the sample cluster, `URL` for the broker, `LINE` for `errorLine` and
   * `POLICIES` for a new directory.
   */
  readonly command: string
}

export const errorLine = 'dial tcp 10.96.0.40:80: connect: connection refused'

const review = 'policy review POLICIES -n shop --broker URL --from SAMPLE'

export const tourSteps: readonly TourStep[] = [
  {
    title: 'Who owned an IP at a given time?',
    description: `At ${unattributedFlowTime.slice(11, 19)} this IP connected to the database three times. A pod received the IP 88 s later,
so it cannot have been the source. The broker leaves those flows unattributed.`,
    command: `who ${unattributedAddress} --at ${unattributedFlowTime} --broker URL`,
  },
  {
    title: 'What would default deny cut off?',
    description: 'The review compares a directory of policy files, here an empty one, with the recorded traffic.',
    command: review,
  },
  {
    title: 'Take the namespace to default deny',
    description: `Traffic is not permission: deny the unknown address and the client, and cut that client off.
Allow the node port, accept the three things that this short record lacks, and allow the rest. The decisions write the files, and nothing changes in the cluster.`,
    // An item's id depends only on its meaning, so these are the same in every run.
    command: `${review} --deny 6f57e23e --deny b32fb6bb --deny 50982e2f --allow 2f810884 --allow 6fe15686 --allow 723cc565 --allow 91dc2e6b --allow all`,
  },
  {
    title: 'Why does this connection fail?',
    description: 'Paste a line from a log. Portolan finds what it names, and the cause that can produce that error.',
    command: 'explain LINE --from SAMPLE',
  },
]
