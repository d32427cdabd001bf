/** Compares the labels and names of pods that replace each other. */

import type { Labels } from '#flows/ip-owner'

export function commonLabels([first = {}, ...others]: readonly Labels[]): Labels {
  return Object.fromEntries(
    Object.entries(first).filter(([key, value]) => others.every((labels) => labels[key] === value)),
  )
}

export function commonKeys([first = {}, ...others]: readonly Labels[]): readonly string[] {
  return Object.keys(first).filter((key) => others.every((labels) => Object.hasOwn(labels, key)))
}

/** Replaces each word that has a digit, such as a counter, a hash or a version. */
export function withoutNumbers(text: string): string {
  return text.replaceAll(/[a-z\d]+/gi, (word) => (/\d/.test(word) ? '#' : word))
}
