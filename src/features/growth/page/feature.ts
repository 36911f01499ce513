// Joins growth to the console's page.
import { element } from '../../../apps/console/page/dom.ts'
import type { PageFeature } from '../../../apps/console/page/page-feature.ts'
import { showGrowth, waitTable } from './growth.ts'

export const growthOnPage: PageFeature = {
  topicTab: { id: 'growth', title: 'Growth', show: showGrowth },
  groupParts: ({ waits }, onChanged) =>
    waits === undefined ? [] : [element('h2', {}, 'Waits for parents'), waitTable(waits, 'topic', onChanged)],
}
