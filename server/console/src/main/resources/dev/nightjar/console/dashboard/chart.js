/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file A line chart over time, drawn by uPlot. */

import { html } from '../lib/lit-html.js';
import uPlot from '../lib/uplot.js';
import { View } from '../view.js';
import { RETENTION_SECONDS } from './history.js';

const HEIGHT = 168;
const MIN_SPAN_SECONDS = 60;
const TIME = new Intl.DateTimeFormat('en-US', { timeStyle: 'medium', hourCycle: 'h23' });
const PLAIN = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const COMPACT = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 });
const INTEGER_STEPS = Array.from({ length: 15 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

/**
 * @typedef {object} ChartOptions
 * @property {string} title
 * @property {string} unit
 * @property {string} [emptyText] shown while no series has a value
 * @property {number} [scale] the factor from a sample's value to the unit
 * @property {boolean} [integers] whether the axis has only whole numbers
 * @property {{field: string, label: string, tone: string}[]} series each names a field of the samples, and a CSS class
 */

/**
 * Returns a chart in a card. A sample that lacks a field is a gap in that series.
 *
 * @param {ChartOptions} options must not change
 * @param {import('./history.js').History} history
 */
export function chart(options, history) {
  return html`<time-chart class="card" role="figure" aria-label=${options.title} .options=${options}
    .samples=${history.samples}></time-chart>`;
}

class TimeChart extends View {
  /** @type {ChartOptions} */
  options;
  #samples = [];
  #plot = null;

  /** The index of the sample under the pointer, or null. */
  #hovered = null;

  set samples(samples) {
    if (samples !== this.#samples) {
      this.#samples = samples;
      this.#plot?.setData(this.#columns());
      this.update();
    }
  }

  start() {
    addEventListener('themechange', () => this.#plot?.redraw(false), { signal: this.signal });
  }

  render() {
    const { title, unit, series } = this.options;
    const hovered = this.#samples[this.#hovered];
    const sample = hovered ?? this.#samples.at(-1) ?? {};
    const isEmpty = !this.#samples.some((each) => series.some(({ field }) => each[field] !== undefined));
    // A rate or a latency is the difference between two samples.
    const emptyText = this.#samples.length < 2 ? 'Measuring…' : this.options.emptyText ?? 'No data';
    return html`
      <header>
        <h2>${title}</h2>
        <span class="muted">${unit}</span>
        <span class="spacer"></span>
        <span class="muted number">${hovered ? formatTime(hovered.time) : ''}</span>
      </header>
      <div class="plot" aria-hidden="true"></div>
      ${isEmpty ? html`<p class="no-data">${emptyText}</p>` : ''}
      <ul class="legend">
        ${series.map(({ field, label, tone }) => html`
          <li><span class="dot ${tone}">${label}</span> <b>${formatValue(this.#value(sample, field))}</b></li>`)}
      </ul>`;
  }

  firstRendered() {
    const container = this.querySelector('.plot');
    const plot = new uPlot(this.#plotOptions(container.clientWidth), this.#columns(), container);
    const observer = new ResizeObserver(() => plot.setSize({ width: container.clientWidth, height: HEIGHT }));
    observer.observe(container);
    this.#plot = plot;
    this.signal.addEventListener('abort', () => {
      observer.disconnect();
      plot.destroy();
    });
  }

  #value(sample, field) {
    return sample[field] === undefined ? null : sample[field] * (this.options.scale ?? 1);
  }

  #columns() {
    const values = this.options.series.map(({ field }) => this.#samples.map((sample) => this.#value(sample, field)));
    return [this.#samples.map(({ time }) => time), ...values];
  }

  #plotOptions(width) {
    const { series, integers } = this.options;
    // A canvas cannot use CSS variables, so each drawing takes the colors from the elements around it.
    const axis = {
      stroke: () => getComputedStyle(this.querySelector('.muted')).color,
      font: `11px ${getComputedStyle(this).fontFamily}`,
      ticks: { show: false },
    };
    const grid = { stroke: () => getComputedStyle(this).borderTopColor, width: 1 };
    const steps = integers ? { incrs: INTEGER_STEPS } : {};
    return {
      width,
      height: HEIGHT,
      padding: [10, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
      scales: { x: { range: timeRange }, y: { range: valueRange } },
      axes: [
        { ...axis, size: 26, gap: 8, space: 90, grid: { show: false }, values: (_, times) => times.map(formatTime) },
        { ...axis, ...steps, size: 46, space: 32, grid, values: (_, values) => values.map(formatValue) },
      ],
      series: [{}, ...series.map((_, index) => {
        const color = () => getComputedStyle(this.querySelectorAll('.dot')[index], '::before').backgroundColor;
        const points = { show: false, size: 4, fill: color, filter: isolatedPoints };
        return { stroke: color, width: 1.5, fill: () => `rgb(from ${color()} r g b / 7%)`, points };
      })],
      hooks: {
        setCursor: [({ cursor }) => {
          this.#hovered = cursor.idx;
          this.update();
        }],
      },
    };
  }
}

/** Grows with the history, so that a new chart is not nearly empty. */
function timeRange(_, first, last) {
  const end = last ?? Date.now() / 1000;
  return [end - Math.min(Math.max(end - (first ?? end), MIN_SPAN_SECONDS), RETENTION_SECONDS), end];
}

/** Starts at zero. A chart without values has no axis. */
function valueRange(_, min, max) {
  return max === null ? [null, null] : [0, Math.max(max * 1.15, 1)];
}

/** Returns the indexes of the values between two gaps, which a line would not show. */
function isolatedPoints(plot, seriesIndex) {
  const values = plot.data[seriesIndex];
  const isGap = (index) => (values[index] ?? null) === null;
  return [...values.keys()].filter((index) => !isGap(index) && isGap(index - 1) && isGap(index + 1));
}

function formatTime(seconds) {
  return TIME.format(seconds * 1000);
}

function formatValue(value) {
  if (value === null) {
    return '–';
  }
  return (value < 10_000 ? PLAIN : COMPACT).format(value);
}

customElements.define('time-chart', TimeChart);
