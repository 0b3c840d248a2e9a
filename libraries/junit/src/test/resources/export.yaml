nightjar-export: 1
prefix: "app/"
keys:
  "app/color": "grün"
  !!binary "YXBwL/8=": !!binary |
    /wCA
end: true
