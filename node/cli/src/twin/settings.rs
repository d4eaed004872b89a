//! The options of `kvarter twin register` and `kvarter twin set` for the settings of a device: one for each row of
//! [`DEVICE_SETTINGS`].

use clap::{Arg, ArgMatches, Command};
use kvarter_import::value;
use kvarter_model::{DEVICE_SETTINGS, DeviceSetting, DeviceSettings, SettingFormat};

#[derive(Debug, Default)]
pub(super) struct SettingOptions(pub(super) DeviceSettings);

fn option(setting: &'static DeviceSetting) -> Arg {
    let value_name = match setting.format {
        SettingFormat::Seconds { .. } => "TIME",
        SettingFormat::Integer { .. } => "NUMBER",
        SettingFormat::Hours => "HOURS",
    };
    let parse = move |text: &str| value::parse_setting(setting, text);
    Arg::new(setting.name).long(setting.option).value_name(value_name).help(setting.help).value_parser(parse)
}

impl clap::Args for SettingOptions {
    fn augment_args(command: Command) -> Command {
        command.args(DEVICE_SETTINGS.iter().map(option))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for SettingOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut settings = DeviceSettings::default();
        for setting in DEVICE_SETTINGS {
            settings.set(setting, matches.get_one(setting.name).cloned());
        }
        Ok(Self(settings))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    #[test]
    fn each_option_changes_only_its_setting() {
        for setting in DEVICE_SETTINGS {
            let command = SettingOptions::augment_args(Command::new("set"));
            let matches = command.try_get_matches_from(["set", &format!("--{}=auto", setting.option)]).unwrap();
            let SettingOptions(settings) = SettingOptions::from_arg_matches(&matches).unwrap();
            let changes: Vec<_> = settings.iter().map(|(changed, value)| (changed.name, value.kind)).collect();
            assert_eq!(changes, [(setting.name, None)]);
        }
    }
}
