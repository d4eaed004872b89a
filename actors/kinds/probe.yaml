name: probe
title: {en: Test device}
description: A device of tests and measurements. No service follows it.
source: this program
attributes:
  - number: 1
    name: value
    title: {en: Value}
    type: number
