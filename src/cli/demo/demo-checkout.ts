/** The directory of the demo's review. It is temporary, and its review is that of `policy review --web`. */

import { copyFileSync, mkdirSync } from 'node:fs'
import { shellCommand } from '#base/shell-command'
import type { CheckoutReview } from '#broker/review/start-review-server'
import { decisionsFile } from '#policies/store/decisions'
import { openAnswerStore } from '#sources/policies/saved-answers'
import { join } from '#system/paths'
import type { Io } from '../io'
import { createCheckoutReview, openCheckout } from '../policy/checkout-review'
import { sampleDirectory } from '../sample-directory'

/** The repository of the small cluster: the policies that the shop has already, and a few earlier decisions. */
const sampleFiles = [
  ['demo', 'policies.yaml'],
  ['demo-teams', 'ingress-policies.yaml'],
  ['demo-teams', decisionsFile],
] as const

/** `root` is deleted when the demo ends. The broker's URL is known only once it listens. */
export function createDemoCheckout(io: Io, root: string, isLarge: boolean, brokerUrl: () => string): CheckoutReview {
  const directory = join(root, 'policies')
  mkdirSync(directory)
  for (const [sample, name] of isLarge ? [] : sampleFiles)
    copyFileSync(join(sampleDirectory(sample), name), join(directory, name))
  const scope = { start: ['all'] }
  const open = (): ReturnType<typeof openCheckout> => {
    const broker = brokerUrl()
    const command = shellCommand`portolan policy review ${directory} -A --broker ${broker}`
    // The page shows the progress and the errors.
    const quiet = { ...io, err: () => undefined }
    return openCheckout(quiet, directory, { ...scope, broker, web: true, output: 'text' }, command)
  }
  return createCheckoutReview(io, { directory, answers: openAnswerStore(directory, scope, root), open })
}
