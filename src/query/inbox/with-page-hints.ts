/** Gives the warnings of a review the hints for a page, whose reader has buttons in place of flags. */

import type { Finding } from '#base/finding'
import type { reviewFindings } from '#policies/findings/review-findings'

/** The codes whose hint names a flag for something that a page can do. */
const pageHints: Readonly<Record<string, string>> = {
  'review.port-undeclared': 'if that is a mistake, remove it on the page of its workload',
  'review.unusual-allowed': 'to undo one, block it on the page of its workload',
} satisfies Partial<Record<keyof typeof reviewFindings, string>>

export function withPageHints<Report extends { readonly findings: readonly Finding[] }>(report: Report): Report {
  const findings = report.findings.map((finding) => {
    const hint = pageHints[finding.code]
    return hint === undefined ? finding : { ...finding, hint }
  })
  return { ...report, findings }
}
