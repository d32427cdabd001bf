/** The decision that every namespace must be closed. */

import type { Decision } from './decisions'
import { itemId } from './item-id'

/** Remembers `--start all`. The decisions file stores it as an acceptance. */
export const closedCluster: Decision = {
  verb: 'accept',
  id: itemId('open', '', 'start all'),
  subject: '--start all: a new namespace is an item until it is closed or accepted',
}
