/** The decision that every namespace must be closed. */

import type { Decision } from './decisions'
import { itemId } from './item-id'

/** Remembers `--start all`. It is an acceptance, so that an older release can still read the file. */
export const closedCluster: Decision = {
  verb: 'accept',
  id: itemId('open', '', 'start all'),
  subject: '--start all: a new namespace is an item until it is closed or accepted',
}
