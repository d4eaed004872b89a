name: charging_budget
title: {en: Charging budget, da: Effektbudget til opladning}
class: service
description: Divides what all chargers of the city may draw together among its districts, when the grid is short of power.
source: our own
headline: 'measures {power} at all chargers'
attributes:
  - number: 10
    name: power
    title: {en: Charging power, da: Ladeeffekt}
    type: number
    unit: KWT
    minimum: 0
    description: Drawn by all chargers of the city now.
  - number: 20
    name: budget
    title: {en: Power budget, da: Effektbudget}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: Power that the city's chargers may draw together. With 0, only the districts' connections limit them.
    description_in:
      da: Den effekt, som byens ladestandere tilsammen må trække. Ved 0 begrænses de kun af distrikternes tilslutninger.
reasons:
  unlimited:
    en: The city sets no limit, since it has no budget for charging.
    da: Byen sætter ingen grænse, da den ikke har et effektbudget til opladning.
  share:
    en: Gets {share} of the city's {budget} kW, by what its cars want.
    da: Får {share} af byens {budget} kW ud fra bilernes behov.
  reduced:
    en: Gets only {share} of the city's {budget} kW, since districts that are not steered exceed their shares.
    da: Får kun {share} af byens {budget} kW, da distrikter uden styring overskrider deres andele.
safe_state:
  budget: 0
texts:
  exceeds_share:
    en: is not automatic and exceeds its share, so other districts get less
    da: kører ikke automatisk og overskrider sin andel, så andre distrikter får mindre
inputs:
  - kind: charging
    attribute: power
    without: The district counts as drawing nothing.
    without_in:
      da: Distriktets forbrug sættes til nul.
  - kind: charging
    attribute: waitingCars
    without: The district gets no power for waiting cars.
    without_in:
      da: Distriktet får ingen effekt til ventende biler.
