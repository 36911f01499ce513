// Plots a result: for each measure both medians as bars, with a dot for each valid sample, and latencies by percentile.
//
// ECharts draws it, because it writes SVG in Node.js without a browser or a DOM.

import { importPackage } from './packages.ts'
import { type Comparison, compare, type Pair, SIDES, validOf } from './pairs.ts'
import type { Result, VariantResult } from './results.ts'
import { digits } from './statistics.ts'

const PANEL_WIDTH = 300
const PANEL_HEIGHT = 260
const MARGIN = { left: 60, right: 24, top: 64, bottom: 44 }
const COLOURS = ['#2563a8', '#c2603a']
const MEASURES_MAX = 4

type Panel = { title: string; subtitle: string; xAxis: object; yAxis: object; series: object[] }
type Layout = Record<'title' | 'grid' | 'xAxis' | 'yAxis' | 'series', object[]>
type Chart = { setOption(option: object): void; renderToSVGString(): string; dispose(): void }

/** Resolves to the text of an SVG. */
export async function plot(result: Result): Promise<string> {
  const echarts = await importPackage<{ init(element: null, theme: null, options: object): Chart }>('echarts')
  const panels = result.variants.map((variant) => panelsOf(result, variant))
  const width = Math.max(...panels.map((row) => row.length)) * PANEL_WIDTH
  const height = panels.length * PANEL_HEIGHT + 30
  const option: Layout = { title: [], grid: [], xAxis: [], yAxis: [], series: [] }
  option.title.push({ text: `${result.row.number}: ${result.row.title}`, left: 8, top: 4, textStyle: { fontSize: 14 } })
  for (const [line, row] of panels.entries()) {
    for (const [column, panel] of row.entries()) place(option, panel, column * PANEL_WIDTH, line * PANEL_HEIGHT + 30)
  }
  const chart = echarts.init(null, null, { renderer: 'svg', ssr: true, width, height })
  chart.setOption({ animation: false, backgroundColor: '#ffffff', ...option })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return `${svg}\n`
}

function panelsOf(result: Result, { variant, pairs, measures, targets }: VariantResult): Panel[] {
  const valid = validOf(pairs)
  const targetsFirst = compare(measures, pairs).sort((a, b) => Number(b.key in targets) - Number(a.key in targets))
  const names = [result.ours.title, result.theirs.title]
  const bars = targetsFirst.slice(0, MEASURES_MAX).map((measure) => barPanel(names, variant, measure, valid))
  // Kept pairs have no histograms, so after `--again` the curves show the last run.
  return valid.some(({ ours, theirs }) => ours.buckets && theirs.buckets) ? [...bars, curvePanel(variant, valid)] : bars
}

function barPanel(
  names: string[],
  variant: string,
  { key, label, ours, theirs, ratio }: Comparison,
  pairs: Pair[],
): Panel {
  const named = [ours, theirs].map(({ median }, index) => `${names[index]}\n${digits(median)}`)
  return {
    title: label,
    subtitle: `${variant}: ratio ${digits(ratio.median)}`,
    xAxis: { type: 'category', data: named, axisTick: { show: false } },
    yAxis: { type: 'value', min: 0, splitNumber: 4 },
    series: [
      {
        type: 'bar',
        barWidth: '45%',
        data: [ours, theirs].map(({ median }, index) => ({ value: median, itemStyle: { color: COLOURS[index] } })),
      },
      {
        type: 'scatter',
        symbolSize: 6,
        itemStyle: { color: '#ffffff', borderColor: '#222222' },
        data: SIDES.flatMap((side, index) => pairs.map((pair) => [index, pair[side].values[key]])),
      },
    ],
  }
}

/** Plots latency over percentile, with the same width for each further nine. */
function curvePanel(variant: string, pairs: Pair[]): Panel {
  const nines = (label: number) => `${Number((100 - 100 / 10 ** label).toPrecision(7))}%`
  return {
    title: 'latency, ms',
    subtitle: variant,
    xAxis: { type: 'value', min: 0, max: 5, interval: 1, axisLabel: { formatter: nines, fontSize: 9 } },
    yAxis: { type: 'log', min: 'dataMin', axisLabel: { formatter: digits } },
    series: SIDES.map((side, index) => ({
      type: 'line',
      showSymbol: false,
      lineStyle: { color: COLOURS[index], width: 2 },
      data: curveOf(pairs.flatMap((pair) => pair[side].buckets ?? []).sort(([a], [b]) => a - b)),
    })),
  }
}

/** Turns sorted pairs of nanoseconds and count into pairs of nines and milliseconds. */
function curveOf(buckets: (readonly [number, number])[]): number[][] {
  const total = buckets.reduce((sum, [, count]) => sum + count, 0)
  const points = []
  let seen = 0
  for (const [nanoseconds, count] of buckets) {
    points.push([Math.min(5, -Math.log10(1 - seen / total)), nanoseconds / 1e6])
    seen += count
  }
  return points
}

function place(option: Layout, panel: Panel, left: number, top: number): void {
  const index = option.grid.length
  option.title.push({
    text: panel.title,
    subtext: panel.subtitle,
    left: left + 8,
    top: top + 4,
    itemGap: 4,
    textStyle: { fontSize: 12 },
    subtextStyle: { fontSize: 11, color: '#555555' },
  })
  option.grid.push({
    left: left + MARGIN.left,
    top: top + MARGIN.top,
    width: PANEL_WIDTH - MARGIN.left - MARGIN.right,
    height: PANEL_HEIGHT - MARGIN.top - MARGIN.bottom,
  })
  option.xAxis.push({ gridIndex: index, ...panel.xAxis })
  option.yAxis.push({ gridIndex: index, ...panel.yAxis })
  for (const series of panel.series) option.series.push({ xAxisIndex: index, yAxisIndex: index, ...series })
}
