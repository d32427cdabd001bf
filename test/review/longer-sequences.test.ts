/** Sequences of four commands that the exhaustive check of three does not reach. */
import { expect, test } from 'vitest'
import { checkSequence, printFault } from '../simulation/sequences/check-sequences'
import { smallClusters } from '../simulation/sequences/small-clusters'

const sequences = [
  {
    title: 'a denied block stays closed when the grown one is allowed',
    cluster: 'address blocks',
    steps: ['allow the wide set', 'deny the wide set', 'let the wide set grow', 'allow the wide set'],
  },
  {
    title: 'a wait inside a merged denial never becomes an allowed line',
    cluster: 'address blocks',
    steps: ['ask the inner one', 'merge a denial of the wide set', 'let the wide set grow', 'ask the wide set'],
  },
  {
    title: 'the wait of a range leaves the allowed connection inside it',
    cluster: 'address blocks',
    steps: ['allow the wide set', 'allow the inner one', 'ask the wide set', 'deny the wide set'],
  },
  {
    title: 'the wait of one address leaves the allowed block around it',
    cluster: 'address blocks',
    steps: ['allow the wide set', 'write a rule by hand', 'ask the inner one', 'deny the inner one'],
  },
  {
    title: 'a denied wait takes no answer, although a connection inside it works',
    cluster: 'port ranges',
    steps: ['ask the wide set', 'allow the inner one', 'merge a denial of the wide set', 'allow the wide set'],
  },
  {
    title: 'a removed line loses the rules from before a merged denial',
    cluster: 'port ranges',
    steps: ['allow the wide set', 'deny the inner one', 'merge a denial of the wide set', 'remove the wide set'],
  },
  {
    title: 'a merged denial of a member refuses no later choice',
    cluster: 'port ranges',
    steps: ['allow the wide set', 'state the group', 'merge a denial of the wide set', 'allow the inner one'],
  },
  {
    title: 'the id of a grown block does not count as denied',
    cluster: 'address blocks',
    steps: ['deny the wide set', 'write a rule by hand', 'let the wide set grow', 'deny the wide set'],
  },
  {
    title: 'a block that is allowed again gets its removed address back',
    cluster: 'address blocks',
    steps: ['allow the wide set', 'write a rule by hand', 'remove the inner one', 'allow the other member'],
  },
  {
    title: "a guarantee against a group's rule refuses no allowed line",
    cluster: 'plain calls',
    steps: ['allow the inner one', 'state the group', 'state a guarantee', 'allow the inner one'],
  },
  {
    title: 'a line without a rule is denied after its flows have expired',
    cluster: 'plain calls',
    steps: ['write a rule by hand', 'allow the wide set', 'let the record expire', 'deny the wide set'],
  },
  {
    title: 'a group widens a line without a rule after its flows have expired',
    cluster: 'plain calls',
    steps: ['write a rule by hand', 'allow the wide set', 'let the record expire', 'state the group'],
  },
  {
    title: 'to deny a merged denial again closes it',
    cluster: 'plain calls',
    steps: ['allow the inner one', 'state the group', 'merge a denial of the wide set', 'deny the wide set'],
  },
  {
    title: 'enforcing a denial keeps the line of another member',
    cluster: 'plain calls',
    steps: ['allow the inner one', 'state the group', 'merge a denial of the wide set', 'enforce the denials'],
  },
  {
    title: 'the answer for a range is none for the wait inside it',
    cluster: 'the internet',
    steps: ['ask the inner one', 'ask the wide set', 'allow the wide set', 'deny the wide set'],
  },
  {
    title: 'a group does not get a removed address back through a pattern',
    cluster: 'the internet',
    steps: ['allow the wide set', 'remove the inner one', 'allow or remove a pattern around', 'state the group'],
  },
  {
    title: 'the denial of one address does not count as that of the internet',
    cluster: 'the internet',
    steps: ['deny the inner one', 'allow the other member', 'state the group', 'deny the wide set'],
  },
  {
    title: 'a pattern gets its rule inside a rule that still lacks a deleted denial',
    cluster: 'the internet',
    steps: ['allow the wide set', 'deny the inner one', 'delete the deny lines', 'allow or remove a pattern inside'],
  },
  {
    title: 'a group gets all of a line whose rule still lacks a deleted denial',
    cluster: 'two namespaces',
    steps: ['allow the wide set', 'deny the inner one', 'delete the deny lines', 'state the group'],
  },
  {
    title: 'a group does not get the grown addresses that only a pattern admits',
    cluster: 'Cilium',
    steps: ['allow the wide set', 'allow or remove a pattern around', 'let the wide set grow', 'state the group'],
  },
  {
    title: 'a merged denial is enforced in a rule that an earlier one has narrowed',
    cluster: 'Cilium',
    steps: [
      'deny the inner one',
      'allow or remove a pattern around',
      'merge a denial of the wide set',
      'enforce the denials',
    ],
  },
  {
    title: 'a grown block that is allowed does not wait with its former part',
    cluster: 'Cilium',
    steps: ['ask the wide set', 'let the wide set grow', 'allow the wide set', 'remove the wide set'],
  },
]

test.each(sequences)('$title', async ({ cluster, steps }) => {
  const small = smallClusters.find(({ name }) => name === cluster)
  expect((await checkSequence(small, steps)).map(printFault)).toEqual([])
})
